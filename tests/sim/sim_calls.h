/* The kinds of calls that clients make beside plain ones, and what their answers have shown. */
#ifndef MADKV_TESTS_SIM_SIM_CALLS_H
#define MADKV_TESTS_SIM_SIM_CALLS_H

#include "client/core/core.h"

/* Calls that are a CHECK or a LOOK (sim_guarded.c). */
enum sim_guarded {
    SIM_PLAIN,      /* it is none */
    SIM_IF_VALUE,   /* PUT if the value is still the one seen last */
    SIM_IF_VERSION, /* the same by its version */
    SIM_LOOK,       /* GET with the version */
    SIM_COUNT,      /* add 1 to the counter */
    SIM_LEASE,      /* PUT with a life if there is none */
    SIM_PEEK,       /* read what a LEASE put (sim_peek.c) */
    SIM_RANDOM,     /* any transaction (sim_serial.c) */
    SIM_TRANSFER,   /* from one account to the other */
    SIM_AUDIT,      /* read both, in either order */
    SIM_SECOND,     /* read the second account alone */
    SIM_GUARDED_KINDS
};

/* What clients were told of a key. */
struct sim_seen {
    uint32_t value;   /* number of the last value; 0: there was none */
    uint64_t version; /* of that value */
    uint64_t highest; /* version that anybody was told */
};

/* The lease that was taken last, by its version. */
struct sim_lease {
    uint64_t version;            /* 0: none was taken yet */
    uint64_t number;             /* its value */
    uint64_t life_ms;            /* how long its pair lives */
    wire_time invoked, answered; /* the call that took it */
};

#endif
