/* Lets signals end a program also if it is process 1 of a container. The kernel drops each signal
 * for which that process has no handler (pid_namespaces(7)). */
#ifndef MADKV_WIRE_SIGNALS_H
#define MADKV_WIRE_SIGNALS_H

/* Ends the process by that signal; process 1 exits with 128 plus its number, as a shell would
 * report it. A signal handler may call this. */
[[noreturn]] void wire_signals_die_of(int number);

/* In process 1, gives that effect to the signals that ask a program to end. */
void wire_signals_begin(void);

#endif
