/* The processes below this one. It has to be a subreaper, so that the children of each process that
 * dies become its own. One thread. */
#ifndef MADKV_CLIENT_DESCENDANTS_H
#define MADKV_CLIENT_DESCENDANTS_H

/* Sends a signal to each. */
void descendants_signal(int number);
/* Kills all that it may, and waits for their ends. */
void descendants_kill(void);

#endif
