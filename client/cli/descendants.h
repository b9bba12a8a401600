/* The processes below this one. It has to be a subreaper, so that the children of each process that
 * dies become its own. One thread. */
#ifndef MADKV_CLIENT_DESCENDANTS_H
#define MADKV_CLIENT_DESCENDANTS_H

/* Sends a signal to each descendant. heard: 0, or a signal that this process group has got; it
 * spares the group's members that do not ignore that one. */
void descendants_signal(int number, int heard);
/* Kills each descendant that this process may kill, and waits for their ends. */
void descendants_kill(void);

#endif
