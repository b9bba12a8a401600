/* The keeper: a small process between madkv-redis and its engine. It confines the engine, and ends
 * it when madkv-redis dies, even by SIGKILL. The kernel's own signal for that would not reach the
 * process that the engine forks for a snapshot, nor remove the folder.
 *
 * Its stdin is a socket of madkv-redis. A first byte there starts the engine. At the end of that
 * input, or of the engine, the keeper removes the folder and kills its whole session.
 *
 * The engine runs the Lua of its clients. It has no environment, and a seccomp filter denies it the
 * network and other processes' memory. If the kernel has Landlock, it can open no file but those
 * of its folder and the system's libraries, so the cluster's key is out of its reach. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_KEEPER_H
#define MADKV_CLIENT_REDIS_ENGINE_KEEPER_H

#define KEEPER_NAME "madkv-engine" /* argv[0]; the program and the folder follow */
/* argv[0] of a process that confines itself likewise, and then becomes Redis' checker of snapshots.
 * The program, the folder and the snapshot's path within it follow. */
#define KEEPER_TRIAL_NAME "madkv-engine-trial"
#define KEEPER_KILLED "killed by signal " /* begins its last line if a signal ended the engine */

/* Returns true if this process was started under one of those names. */
bool keeper_is_this(int count, char *const *arguments);
[[noreturn]] void keeper_run(char *const *arguments);
/* Returns true if the kernel can keep the engine from other files. */
bool keeper_hides_files(void);

#endif
