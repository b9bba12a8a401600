/* Inside command.h: what the functions of its tables share. Only the files that hold one include it.
 */
#ifndef MADKV_CLIENT_REDIS_COMMAND_INSIDE_H
#define MADKV_CLIENT_REDIS_COMMAND_INSIDE_H

#include "client/redis/commands/command.h"

#define NOT_A_NUMBER "ERR value is not an integer or out of range"
#define BAD_LIFE "ERR invalid expire time in '%s' command; a key lives 1 ms to 100 years"
#define SYNTAX_ERROR "ERR syntax error"

#define ONE_KEY .first = 1, .last = 1, .step = 1
#define TWO_KEYS .first = 1, .last = 2, .step = 1
#define ALL_KEYS .first = 1, .last = -1, .step = 1
#define KEYS_AND_VALUES .first = 1, .last = -1, .step = 2
#define WRITES .flags = COMMAND_WRITES

enum unit { SECONDS, MILLISECONDS };

/* Milliseconds out of a number of units, which is no life if it is not above 0. False: it is out of
 * range. */
bool command_take_ms(int64_t number, enum unit unit, int64_t *ms);
/* Likewise a life. */
bool command_take_life(int64_t number, enum unit unit, uint64_t *life);
/* A life that ends at that time of day. 0: it is over; false: it is out of range. */
bool command_take_end(const struct run *run, int64_t number, enum unit unit, uint64_t *life);
/* By the name of the command: those with a p in front count milliseconds. */
enum unit command_unit(const struct run *run);

void run_answer_ok(const struct run *run);

#endif
