/* A group whose number of replicas changes, in words. Pure. */
#ifndef MADKV_MONITOR_CHANGE_H
#define MADKV_MONITOR_CHANGE_H

#include "tools/monitor/picture.h"

#define CHANGE_TEXT_BYTES 81 /* with the NUL: fits a line */

/* Whether the group has another number of voters than the operator wishes, or just gets it. */
bool change_is_under_way(const struct picture_group *group);
/* For how long such a change has made no progress; 0 if there is none, or the replicas do not tell. */
uint64_t change_idle_ms(const struct picture *picture, const struct picture_group *group);
/* Of such a group: "s0 grows from 3 to 5 replicas: s0.4 does not answer". Returns text. */
char *change_text(const struct picture_group *group, char text[CHANGE_TEXT_BYTES]);

#endif
