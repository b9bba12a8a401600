/* The answer to a watcher's question (wire/kv/watch.h): changes out of the history, then pairs out of
 * the store. The applier's thread. */
#ifndef MADKV_SERVER_KV_NEWS_H
#define MADKV_SERVER_KV_NEWS_H

#include "server/store/kv_store.h"
#include "server/machine/kv_topics.h"

/* Returns true if a part that was prepared by that log time will write a key of the topic. Its
 * coordinator may have answered the client already. */
bool kv_news_await_deal(const struct kv_store *store, struct wire_topic topic, uint64_t time_ms);

/* Appends the answer. The state is current as for any read, and the topics have all changes.
 * Returns what it cost: the bytes that were copied or looked at. */
size_t kv_news_answer(struct kv_store *store, const struct kv_topics *topics,
                      const struct wire_question *question, struct wire_writer *answer);

#endif
