#include "wire/cli/signals.h"

#include <signal.h>
#include <unistd.h>

enum { EXIT_BY_SIGNAL = 128 };

void wire_signals_die_of(int number)
{
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, number);
    signal(number, SIG_DFL);
    sigprocmask(SIG_UNBLOCK, &only, NULL);
    raise(number);
    _exit(EXIT_BY_SIGNAL + number);
}

void wire_signals_begin(void)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT};
    const struct sigaction action = {.sa_handler = wire_signals_die_of};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0] && getpid() == 1; i++) {
        struct sigaction before;
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(numbers[i], &action, NULL);
    }
}
