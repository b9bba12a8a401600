#include "actors/os/random.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "wire/base/error.h"
#include "wire/cli/say.h"

uint64_t random_u64(void)
{
    uint64_t bits = 0;
    while (bits == 0) {
        ssize_t got = getrandom(&bits, sizeof bits, 0);
        if (got < 0 && errno != EINTR)
            wire_say_die(WIRE_EXIT_FAILED, "the system gives no random numbers: %s",
                         strerror(errno));
        if (got != (ssize_t)sizeof bits)
            bits = 0;
    }
    return bits;
}
