#include "wire/net/own_name.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "wire/base/address.h"
#include "wire/cli/say.h"
#include "wire/net/dial.h"

enum {
    PAUSE_MS = 500,
    TIMEOUT_S = 60, /* twice as long as Kubernetes' DNS usually caches an answer */
};

/* Compares the first labels. Any other name that DNS lacks is more likely a typing error. */
static bool names_this_host(const char *address)
{
    char own[HOST_NAME_MAX + 1] = "";
    gethostname(own, sizeof own - 1);
    size_t size = strcspn(own, ".");
    return size == strcspn(address, ".:") && strncasecmp(own, address, size) == 0;
}

/* Returns true if the name is unknown, or has no address of this machine. */
static bool is_elsewhere(const char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
    struct addrinfo *found;
    char host[WIRE_ADDRESS_TEXT_MAX];
    snprintf(host, sizeof host, "%.*s", (int)(strrchr(address, ':') - address), address);
    if (getaddrinfo(host, NULL, &hints, &found) != 0)
        return true;
    bool is = true;
    for (const struct addrinfo *one = found; one != NULL && is; one = one->ai_next) {
        int file = socket(one->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (file < 0)
            continue;
        is = bind(file, one->ai_addr, one->ai_addrlen) != 0 && errno == EADDRNOTAVAIL;
        close(file);
    }
    freeaddrinfo(found);
    return is;
}

bool wire_own_name_pause(const char *flag, const char *address, int tries)
{
    if (!wire_dial_is_name(address) || tries >= TIMEOUT_S * 1000 / PAUSE_MS)
        return false;
    if (tries == 0)
        wire_warn("%s: DNS has no usable address for '%s'; waiting up to %d s for one", flag,
                  address, TIMEOUT_S);
    poll(NULL, 0, PAUSE_MS);
    return true;
}

void wire_own_name_await(const char *flag, const char *address)
{
    int tries = 0;
    while (names_this_host(address) && is_elsewhere(address) &&
           wire_own_name_pause(flag, address, tries))
        tries++;
}
