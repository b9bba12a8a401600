/* One connection to one address, which carries messages of wire/message.h as a DEALER of ZeroMQ
 * does, without libzmq: a call wakes no thread but the caller's. One thread.
 *
 * All happens in these functions: it connects, and connects again after a loss, whenever it is
 * looked at. Nothing is ever queued for a peer that is not there, to be delivered stale to whoever
 * comes next. While the caller is busy elsewhere, the kernel finds out whether the peer's machine
 * is there.
 *
 * Whoever sleeps on its descriptor must have called client_link_look last, and must have been told
 * that there is nothing to receive. */
#ifndef MADKV_CLIENT_LINK_H
#define MADKV_CLIENT_LINK_H

#include "wire/keys.h"
#include "wire/zmtp.h"

struct client_link; /* one connection */

/* Starts to connect and returns at once. NULL: the process is out of descriptors. */
struct client_link *client_link_open(const char *address);
/* The same with other keys than those of the process, if not NULL; they outlive the link. */
struct client_link *client_link_open_with(const char *address, const struct wire_keys *keys);
/* What has not left yet has `linger_ms` to do so. */
void client_link_close(struct client_link **self, int linger_ms);

/* Becomes readable when anything about the link has changed. */
int client_link_descriptor(const struct client_link *self);
/* How things stand: whether a peer is there, and whether something can be received. */
void client_link_look(struct client_link *self, bool *up, bool *readable);
/* Sends a message, which is delivered at most once. False: it was not taken. Never waits. The
 * message stays the caller's. */
bool client_link_send(struct client_link *self, const struct wire_message *message);
/* The same for many: what is written leaves together, with the next flush. */
bool client_link_write(struct client_link *self, const struct wire_message *message);
void client_link_flush(struct client_link *self);
/* The next message that arrived; false if there is none. What is no message is counted and dropped.
 * *message is the caller's then. */
bool client_link_receive(struct client_link *self, struct wire_message *message);
/* How much was dropped. */
uint64_t client_link_malformed(const struct client_link *self);
/* Of a link that is not up: why this machine cannot even try to connect, a static text. NULL: it can, and no answer
 * comes. */
const char *client_link_problem(const struct client_link *self);
/* Of a link that pauses between two attempts: why keys made the last one fail. */
enum zmtp_refusal client_link_refusal(const struct client_link *self);

/* Microseconds since some moment, monotonic, also in suspend. */
wire_time client_clock(void);

#endif
