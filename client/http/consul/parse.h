/* Turns a request to one of Consul's routes into a task. The module is pure.
 *
 * Like Consul, it ignores parameters that it does not know, and reads the names of JSON's fields in
 * any case. It refuses a parameter or a field that asks for something which MadKV lacks. */
#ifndef MADKV_CONSUL_PARSE_H
#define MADKV_CONSUL_PARSE_H

#include "client/http/consul/task.h"

#define PARSE_DATACENTER "dc1"

enum option {
    OPTION_ACQUIRE,
    OPTION_CAS,
    OPTION_CONSISTENT,
    OPTION_DC,
    OPTION_FLAGS,
    OPTION_INDEX,
    OPTION_KEYS,
    OPTION_NS,
    OPTION_PARTITION,
    OPTION_RAW,
    OPTION_RECURSE,
    OPTION_RELEASE,
    OPTION_SEPARATOR,
    OPTION_SEPERATOR, /* Consul also takes this spelling */
    OPTION_STALE,
    OPTION_TOKEN,
    OPTION_WAIT,
    OPTIONS
};
extern const char *const OPTION_NAMES[OPTIONS];

struct input {
    struct span rest;             /* the decoded path behind the route's own part */
    struct span options[OPTIONS]; /* the query's decoded parameters; NULL: absent */
    struct span body;             /* whole */
};

/* Fills in a task that was zero, and copies what it keeps. Returns false if it has refused the
 * task. */
typedef bool parse_function(const struct input *input, struct task *task);
parse_function parse_get, parse_put, parse_delete, parse_txn;
parse_function parse_create, parse_renew, parse_destroy, parse_info, parse_list, parse_node;

/* Reads a duration as Consul writes it, such as 10s or 1m30.5s. */
bool parse_duration(struct span text, uint64_t *ns);

#endif
