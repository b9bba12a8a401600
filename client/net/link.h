/* One connection to one address, which carries messages of wire/log/message.h as a DEALER of ZeroMQ
 * does, without libzmq: a call wakes no thread but the caller's. One thread.
 *
 * All happens in these functions: client_link_next connects, and connects again after a loss.
 * Nothing is ever queued for a peer that is not there, to be delivered stale to whoever comes next.
 * While the caller is busy elsewhere, the kernel finds out whether the peer's machine is there.
 *
 * The caller may sleep only after client_link_next has returned false. */
#ifndef MADKV_CLIENT_LINK_H
#define MADKV_CLIENT_LINK_H

#include <poll.h>

#include "client/net/clock.h"
#include "wire/auth/keys.h"
#include "wire/net/zmtp.h"

struct client_link; /* one connection */

/* Starts to connect and returns at once. NULL: the process is out of descriptors. */
struct client_link *client_link_open(const char *address);
/* Likewise, but its socket joins the caller's epoll set, which reports `owner` for it; and the caller
 * keeps its deadline. keys: outlive the link; NULL: those of the process. Never returns NULL. */
struct client_link *client_link_open_in(const char *address, const struct wire_keys *keys, int set, void *owner);
/* What has not left yet has `linger_ms` to do so. */
void client_link_close(struct client_link **self, int linger_ms);

/* What to give poll until the next call of a function here: it reports any change of the link. */
struct pollfd client_link_poll(const struct client_link *self);
/* Of a link in the caller's set: client_link_next is due then, even if nothing is reported. */
wire_time client_link_deadline(const struct client_link *self);

/* The next message that arrived, which is the caller's then. False: there is none, and the link has
 * done all that was due. What is no message is counted and dropped. */
bool client_link_next(struct client_link *self, struct wire_message *message);
/* Whether a peer is there, as of the last client_link_next. */
bool client_link_is_up(const struct client_link *self);
/* Returns true if a large message is leaving or arriving just now. */
bool client_link_is_moving(const struct client_link *self);
/* Returns the bytes that have come of the next message. */
size_t client_link_unfinished(const struct client_link *self);
/* Sends a message, which is delivered at most once. False: it was not taken. Never waits. The
 * message stays the caller's. */
bool client_link_send(struct client_link *self, const struct wire_message *message);
/* The same for many: what is written leaves together, with the next flush. */
bool client_link_write(struct client_link *self, const struct wire_message *message);
void client_link_flush(struct client_link *self);
/* The wrong node is at the other end: closes the connection, resolves the name again, and connects after a pause. It does
 * nothing, and returns false, if it did so within the last second. */
bool client_link_redial(struct client_link *self);
/* How much was dropped. */
uint64_t client_link_malformed(const struct client_link *self);
/* Of a link that is not up: why this machine cannot even try to connect, a static text. NULL: it can, and no answer
 * comes. */
const char *client_link_problem(const struct client_link *self);
/* Whether that problem is a lack of descriptors or memory. */
bool client_link_is_starved(const struct client_link *self);
/* Of a link that pauses between two attempts: why keys made the last one fail. */
enum zmtp_refusal client_link_refusal(const struct client_link *self);

#endif
