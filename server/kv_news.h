/* The answer to a watcher's question (wire/watch.h): changes out of the history, then pairs out of
 * the store. The applier's thread. */
#ifndef MADKV_SERVER_KV_NEWS_H
#define MADKV_SERVER_KV_NEWS_H

#include "server/kv_store.h"
#include "server/kv_topics.h"

/* Whether a deal that came by that log time is still to change a key of the topic. Its home may
 * have answered the client already. */
bool kv_news_await_deal(const struct kv_store *store, struct wire_topic topic, uint64_t time_ms);

/* Appends the answer. The state is current as for any read, and the topics have all changes.
 * Returns what it cost: the bytes that were copied or looked at. */
size_t kv_news_answer(struct kv_store *store, const struct kv_topics *topics,
                      const struct wire_question *question, struct wire_writer *answer);

#endif
