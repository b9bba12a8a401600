#include "wire/net/dial.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "wire/net/stream.h"

/* Another address of the loopback network, if this system has more than one. */
static const char OTHER_LOOPBACK[] = "127.0.0.2";
static bool has_other_loopback;

/* Returns true if the address is of this machine and nothing listens there. */
static bool may_bind(const struct sockaddr *address, socklen_t size)
{
    int yes = 1;
    int file = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (file < 0)
        return false;
    setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    bool bound = bind(file, address, size) == 0;
    close(file);
    return bound;
}

static void try_other_loopback(void)
{
    struct sockaddr_in other = {.sin_family = AF_INET};
    inet_pton(AF_INET, OTHER_LOOPBACK, &other.sin_addr);
    has_other_loopback = may_bind((struct sockaddr *)&other, sizeof other);
}

/* Avoids TCP self-connection on loopback. While nothing listens on a port, the kernel may give that
 * very port to a socket that connects to it. The socket then connects to itself, and blocks the
 * port for its server. This cannot happen if the source has another IP address. */
static const char *source_for(const char *number)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (strncmp(number, "127.", 4) != 0 || strcmp(number, OTHER_LOOPBACK) == 0)
        return "";
    pthread_once(&once, try_other_loopback);
    return has_other_loopback ? "127.0.0.2:0;" : "";
}

/* Copies the host of host:port, without brackets. Returns true if it is a name. */
static bool host_of(const char *address, char host[WIRE_ADDRESS_TEXT_MAX])
{
    struct in_addr ignored;
    size_t size = (size_t)(strrchr(address, ':') - address);
    if (address[0] == '[') {
        memcpy(host, address + 1, size - 2);
        host[size - 2] = '\0';
        return false;
    }
    memcpy(host, address, size);
    host[size] = '\0';
    return inet_pton(AF_INET, host, &ignored) != 1;
}

/* Sets `number` to the IP address for that turn. Returns how many the host has; 0 if none is known
 * yet. */
static size_t find_number(const char *address, size_t turn, char number[WIRE_NUMBER_BYTES])
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    if (host_of(address, host))
        return wire_names_find(host, turn, number);
    snprintf(number, WIRE_NUMBER_BYTES, "%.*s", WIRE_NUMBER_BYTES - 1, host);
    return 1;
}

/* Sets the number and the endpoint for this turn. Keeps them, and returns false, if the host's IP
 * address is not known yet. */
static bool choose(struct wire_dial *self)
{
    self->count = find_number(self->address, self->turn, self->number);
    if (self->count == 0)
        return false;
    const char *format = strchr(self->number, ':') == NULL ? "tcp://%s%s%s" : "tcp://%s[%s]%s";
    snprintf(self->endpoint, sizeof self->endpoint, format, source_for(self->number), self->number,
             strrchr(self->address, ':'));
    return true;
}

static void renew(const char *address)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    if (host_of(address, host))
        wire_names_renew(host);
}

void wire_dial_begin(struct wire_dial *self, const char *address, wire_time now)
{
    *self = (struct wire_dial){.down_since = now};
    snprintf(self->address, sizeof self->address, "%s", address);
    choose(self);
}

bool wire_dial_is_name(const char *address)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    return host_of(address, host);
}

wire_time wire_dial_patience(const struct wire_dial *self)
{
    if (self->count < 2)
        return WIRE_DIAL_PATIENCE;
    size_t rounds = self->failures / self->count;
    return rounds < WIRE_DIAL_TRIALS ? WIRE_DIAL_TRIAL << rounds : WIRE_DIAL_PATIENCE;
}

bool wire_dial_lost(struct wire_dial *self, wire_time now)
{
    bool was_up = self->down_since == 0;
    self->down_since = now;
    renew(self->address);
    if (was_up || self->count == 0)
        return false;
    self->turn++;
    self->failures++;
    return self->failures % self->count != 0;
}

bool wire_dial_follow(struct wire_dial *self, char old[WIRE_ENDPOINT_BYTES])
{
    memcpy(old, self->endpoint, sizeof self->endpoint);
    return choose(self) && strcmp(old, self->endpoint) != 0;
}

bool wire_dial_down(struct wire_dial *self, wire_time now, char old[WIRE_ENDPOINT_BYTES])
{
    bool is_due = self->down_since != 0 && now - self->down_since >= wire_dial_patience(self);
    if (self->down_since == 0 || is_due)
        wire_dial_lost(self, now);
    return wire_dial_follow(self, old) || (is_due && self->endpoint[0] != '\0');
}

void wire_dial_again(struct wire_dial *self, char old[WIRE_ENDPOINT_BYTES])
{
    renew(self->address);
    self->turn++;
    wire_dial_follow(self, old);
}

/* number: an IP address. port: with its leading colon, or "". */
static bool put_address(const char *number, const char *port, struct sockaddr_storage *address,
                        socklen_t *size)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *found;
    if (getaddrinfo(number, port[0] == '\0' ? NULL : port + 1, &hints, &found) != 0)
        return false;
    memcpy(address, found->ai_addr, found->ai_addrlen);
    *size = found->ai_addrlen;
    freeaddrinfo(found);
    return true;
}

bool wire_dial_has_number(const char *address, const char *number)
{
    char own[WIRE_NUMBER_BYTES];
    struct sockaddr_storage wanted, found;
    socklen_t wanted_size, size;
    if (!put_address(number, "", &wanted, &wanted_size))
        return false;
    for (size_t i = 0; i < find_number(address, i, own); i++)
        if (put_address(own, "", &found, &size) && size == wanted_size &&
            memcmp(&found, &wanted, size) == 0)
            return true;
    return false;
}

bool wire_dial_last_ends(const struct wire_dial *self, struct wire_ends *ends)
{
    *ends = (struct wire_ends){0};
    if (self->number[0] == '\0' ||
        !put_address(self->number, strrchr(self->address, ':'), &ends->to, &ends->to_size))
        return false;
    return source_for(self->number)[0] == '\0' ||
           put_address(OTHER_LOOPBACK, "", &ends->from, &ends->from_size);
}

bool wire_dial_ends(struct wire_dial *self, struct wire_ends *ends)
{
    return choose(self) && wire_dial_last_ends(self, ends);
}

const char *wire_dial_problem(const struct wire_dial *self)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    return host_of(self->address, host) ? wire_names_problem(host) : NULL;
}

/* -1 and errno; ETIMEDOUT: nothing was heard in time. */
static int connect_to(const struct wire_ends *ends, int timeout_ms)
{
    int file = wire_stream_connect(ends);
    int error = file < 0 ? 0 : wire_stream_outcome(file, timeout_ms);
    if (error == 0)
        return file;
    close(file);
    errno = error == EINPROGRESS ? ETIMEDOUT : error;
    return -1;
}

int wire_dial_connect(const char *address, int timeout_ms)
{
    struct wire_dial dial;
    struct wire_ends ends;
    int file = -1, error = EAGAIN;
    wire_dial_begin(&dial, address, 0);
    while (file < 0 && wire_dial_ends(&dial, &ends)) {
        file = connect_to(&ends, timeout_ms);
        error = errno;
        if (++dial.turn >= dial.count)
            break;
    }
    errno = error;
    return file;
}

/* 0, or why there is no connection; ETIMEDOUT: nothing was heard in time. */
static int try_to_connect(const struct sockaddr_storage *to, socklen_t to_size, int timeout_ms)
{
    const struct wire_ends ends = {.to = *to, .to_size = to_size};
    int file = connect_to(&ends, timeout_ms);
    if (file < 0)
        return errno;
    close(file);
    return 0;
}

bool wire_dial_is_free_here(const char *address, int timeout_ms)
{
    char number[WIRE_NUMBER_BYTES];
    struct sockaddr_storage to;
    socklen_t size;
    size_t count = find_number(address, 0, number);
    bool is_here = false;
    for (size_t i = 0; i < count; i++) {
        if (find_number(address, i, number) == 0 ||
            !put_address(number, strrchr(address, ':'), &to, &size))
            return false;
        int error = try_to_connect(&to, size, timeout_ms);
        if (error == 0 || error == ETIMEDOUT)
            return false;
        is_here |= error == ECONNREFUSED && may_bind((struct sockaddr *)&to, size);
    }
    return is_here;
}
