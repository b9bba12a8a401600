#include "actors/ports.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/os/random.h"
#include "wire/net/dial.h"

enum { LOOK_MS = 20 };         /* between two tries while a host name is being resolved */
#define SPEAKS (100 * WIRE_MS) /* timeout for the word, after a connection was accepted */

static void close_all(const int *files, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (files[i] >= 0)
            close(files[i]);
}

bool ports_are_free(const struct node *node, char problem[SOCKET_PROBLEM_BYTES])
{
    char flag[64];
    snprintf(flag, sizeof flag, "--%s", node->listen_flag);
    int files[2] = {socket_listen(flag, node->listen.text, problem), -1};
    bool are_free = files[0] >= 0;
    if (are_free && node->replica_count > 1) {
        files[1] = socket_listen("--p2p_listen", node->p2p_listen.text, problem);
        are_free = files[1] >= 0;
    }
    close_all(files, 2);
    return are_free;
}

/* --- where an address leads ---------------------------------------------------------------- */

static int ms_until(wire_time end)
{
    wire_time left = end - clock_now();
    return left <= 0 ? 0 : (int)(left / WIRE_MS) + 1;
}

bool ports_becomes(int file, short event, wire_time end)
{
    struct pollfd wait = {.fd = file, .events = event};
    return poll(&wait, 1, ms_until(end)) == 1;
}

int ports_connect(const char *address, wire_time end)
{
    int file;
    while ((file = wire_dial_connect(address, ms_until(end))) < 0 && errno == EAGAIN &&
           clock_now() < end)
        poll(NULL, 0, LOOK_MS);
    return file;
}

/* Returns true if a random word sent through the connection arrives at the listener. Clients and
 * peers that connect meanwhile are closed, and retry. The word is sent only once the listener has
 * accepted a connection, because another process would take it for a bad greeting. */
static bool arrives(int connection, int listener, wire_time end)
{
    const uint64_t word = random_u64();
    bool arrived = false, sent = false;
    while (!arrived && ports_becomes(listener, POLLIN, end)) {
        uint64_t said = 0;
        int file = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (file < 0)
            continue;
        sent = sent || send(connection, &word, sizeof word, MSG_NOSIGNAL) == sizeof word;
        arrived = ports_becomes(file, POLLIN, clock_now() + SPEAKS) &&
                  recv(file, &said, sizeof said, 0) == sizeof said && said == word;
        close(file);
    }
    return arrived;
}

bool ports_lead_to(const char *listens, const char *address, int timeout_ms)
{
    char problem[SOCKET_PROBLEM_BYTES];
    wire_time end = clock_now() + timeout_ms * WIRE_MS;
    int files[2] = {socket_listen("", listens, problem), -1};
    if (files[0] >= 0)
        files[1] = ports_connect(address, end);
    bool leads = files[1] >= 0 && arrives(files[1], files[0], end);
    close_all(files, 2);
    return leads;
}
