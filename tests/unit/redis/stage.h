/* A client's session before the servers' own state machine, for the tests of executions. */
#ifndef MADKV_TESTS_UNIT_REDIS_STAGE_H
#define MADKV_TESTS_UNIT_REDIS_STAGE_H

#include "client/redis/base/lacks.h"
#include "client/redis/commands/key_lines.h"
#include "client/redis/commands/session.h"
#include "client/redis/commands/execution_script.h"
#include "server/machine/kv_machine.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"

enum {
    PARTITIONS = 2,
    PAGE_KEYS = 3, /* that a scan gets at a time */
};

extern struct smr_machine machine;       /* of all keys */
extern uint64_t slot;                    /* of the last command */
extern uint64_t features;                /* that the partition uses */
extern struct host host;                 /* no password */
extern struct session_list sessions;     /* in it */
extern struct script_texts *child_texts; /* of the process for scripts */
extern size_t taken;                     /* memory of all clients */
extern const char *written;              /* the key that the history has a write of; NULL: none */
extern struct session session;           /* the client's */
extern struct wire_writer said;          /* the answers */
extern struct wire_writer calls;         /* names of the calls that the last command made */
extern const char
    *meanwhile; /* a key that somebody else sets before the second call; NULL: nobody does */
extern enum client_outcome fate;       /* of all calls ... */
extern enum client_reason fate_reason; /* ... for that reason ... */
extern size_t fate_from;               /* ... of a command but for so many at first ... */
extern size_t fate_until;              /* ... and from that one on */
/* What becomes of a script's order; NULL: it is run. */
extern void (*on_order)(struct execution *execution, struct wire_writer *order);
extern struct execution
    *latecomer; /* a script that comes when the pairs of another one are read ... */
extern struct key_lines *line_of_latecomer; /* ... and joins it */

void setup(void);
void teardown(void);
void set_key(const char *key, const char *value);
void serve_call(const struct client_call *call, struct client_done *done);
void run_script(struct execution *execution);
void execute(struct execution *execution);
void say(const char *line);
/* Says a line; the answer and the calls that it took have to be these. calls_text: NULL: any. */
void expect(const char *line, const char *answer_text, const char *calls_text);
void queue(const char *lines);
struct execution *begin_execution(const char *line);

#endif
