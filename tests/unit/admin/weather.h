/* Bad weather between a program and nodes: each node has a front, a port that passes its clients'
 * messages on. Once, at the step that was ordered, a node seems to refuse, or its answer is late or
 * lost. A step is a message of the program to any node. One thread of its own does all that. */
#ifndef MADKV_TESTS_ADMIN_WEATHER_H
#define MADKV_TESTS_ADMIN_WEATHER_H

#define WEATHER_FRONTS_MAX 4

enum weather_kind {
    WEATHER_CALM,    /* all is passed on */
    WEATHER_REFUSED, /* the node does not get the message, and seems to say that it is busy; to one
                        that no node refuses there is no answer */
    WEATHER_LATE, /* the next answer over that connection comes once the program has spoken again */
    WEATHER_KINDS,  /* how many of the above there are */
    WEATHER_PARTIAL /* at no certain step: each node's next few answers to STATUS lack all figures */
};

struct weather;

/* Fronts on ports that the kernel chooses; nothing is passed on yet. */
struct weather *weather_new(int fronts);
/* host:port of a front. */
const char *weather_address(const struct weather *self, int front);
/* The node behind a front, for connections from now on; an empty address: none, and it is silent.
 * Before weather_start, or before weather_order while the program is not running. */
void weather_lead(struct weather *self, int front, const char *address);
/* Calm at first. */
void weather_start(struct weather *self);
/* What happens at that step, counted from 0 from now on over all fronts. */
void weather_order(struct weather *self, enum weather_kind kind, unsigned step);
/* How many steps there were since then. */
unsigned weather_steps(const struct weather *self);
/* Whether a state was asked for of which the program was not told that its pause was still in force
 * when it ended (smr/applier/pause.h). */
bool weather_saw_wrong_point(const struct weather *self);
/* Ends the thread. */
void weather_stop(struct weather **self_p);

#endif
