#include "actors/net/socket.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/net/warden.h"

enum {
    RECONNECT_MAX_MS = 200,
    HOST_BYTES = 256,
    /* Fits the smallest packets that IPv6 allows, 1280 bytes, and so any tunnel: some lose larger ones without a word.
     * A connection keeps to it in both directions. */
    SEGMENT_BYTES = 1220,
};

static void *fail(char *problem, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void *fail(char *problem, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem, SOCKET_PROBLEM_BYTES, format, arguments);
    va_end(arguments);
    return NULL;
}

/* A wrong option is a bug of ours, never the outside's doing. */
static void set(void *socket, int option, int value)
{
    int failed = zmq_setsockopt(socket, option, &value, sizeof value);
    assert(failed == 0);
    (void)failed;
}

static void *new_socket(void *context, int type, char *problem)
{
    void *socket = zmq_socket(context, type);
    if (socket == NULL)
        return fail(problem, "cannot make a socket: %s", zmq_strerror(errno));
    set(socket, ZMQ_LINGER, 0);
    return socket;
}

/* --- between actors --------------------------------------------------------------------------- */

/* Half of the bound at each end: over inproc they add up. */
static void *new_end(void *context, char *problem)
{
    void *socket = new_socket(context, ZMQ_PAIR, problem);
    if (socket != NULL) {
        set(socket, ZMQ_SNDHWM, SOCKET_PAIR_MESSAGES / 2);
        set(socket, ZMQ_RCVHWM, SOCKET_PAIR_MESSAGES / 2);
    }
    return socket;
}

bool socket_pair(void *context, const char *name, void *ends[2], char *problem)
{
    char endpoint[SOCKET_ENDPOINT_BYTES];
    snprintf(endpoint, sizeof endpoint, "inproc://%s", name);
    void *one = new_end(context, problem);
    if (one == NULL)
        return false;
    void *other = new_end(context, problem);
    if (other == NULL)
        goto close_one;
    if (zmq_bind(one, endpoint) == 0 && zmq_connect(other, endpoint) == 0) {
        ends[0] = one;
        ends[1] = other;
        return true;
    }
    fail(problem, "cannot connect two actors: %s", zmq_strerror(errno));
    zmq_close(other);
close_one:
    zmq_close(one);
    return false;
}

/* --- over TCP --------------------------------------------------------------------------------- */

/* Nothing that comes may wait for room in the socket's queue (RCVHWM 0): libzmq 4.3.4 ends the process
 * if it has to answer a heartbeat, or one of its own is due, on a connection whose peer is gone
 * meanwhile. Anybody who can connect, or who listens at a peer's address, could bring that about. So
 * memory is bounded by the roles, which have few bytes on their way to each other (WIRE_CREDIT_BYTES).
 * Of a stranger that floods the port the actor throws away what it reads, nearly as fast as it comes:
 * that took some 50 MB.
 *
 * Links that nothing is sent on are the kernel's to watch. */
static void set_tcp(void *socket)
{
    set(socket, ZMQ_TCP_MAXRT, SOCKET_PEER_UNACKED_MS);
    set(socket, ZMQ_SNDHWM, SOCKET_PEER_MESSAGES);
    set(socket, ZMQ_RCVHWM, 0);
    set(socket, ZMQ_TCP_KEEPALIVE, 1);
    set(socket, ZMQ_TCP_KEEPALIVE_IDLE, SOCKET_PEER_IDLE_S);
    set(socket, ZMQ_TCP_KEEPALIVE_INTVL, SOCKET_PEER_IDLE_S);
    set(socket, ZMQ_TCP_KEEPALIVE_CNT, SOCKET_PROBES);
    set(socket, ZMQ_HANDSHAKE_IVL, SOCKET_HANDSHAKE_MS);
    int64_t size_max = WIRE_FRAME_BYTES_MAX;
    int failed = zmq_setsockopt(socket, ZMQ_MAXMSGSIZE, &size_max, sizeof size_max);
    assert(failed == 0);
    (void)failed;
}

/* The host of host:port, without brackets; false if there is no port. */
static bool split(const char *address, char host[HOST_BYTES], const char **port)
{
    const char *colon = strrchr(address, ':');
    if (colon == NULL || (size_t)(colon - address) >= HOST_BYTES)
        return false;
    size_t size = (size_t)(colon - address);
    bool brackets = size >= 2 && address[0] == '[' && address[size - 1] == ']';
    memcpy(host, address + (brackets ? 1 : 0), brackets ? size - 2 : size);
    host[brackets ? size - 2 : size] = '\0';
    *port = colon + 1;
    return true;
}

static void *fail_to_bind(const char *flag, const char *address, int error, char *problem)
{
    if (error == EADDRINUSE)
        return fail(problem, "%s: '%s' is in use; stop the process that listens there, or choose another port",
                    flag, address);
    if (error == EADDRNOTAVAIL || error == ENODEV)
        return fail(problem, "%s: '%s' is not an address of this machine", flag, address);
    return fail(problem, "%s: cannot listen on '%s': %s", flag, address, zmq_strerror(error));
}

/* -1 and errno: it cannot. */
static int listen_on(const struct addrinfo *address)
{
    int yes = 1, no = 0, segment = SEGMENT_BYTES;
    int file = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (file < 0)
        return -1;
    setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    setsockopt(file, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof segment);
    if (address->ai_family == AF_INET6) /* for clients with old addresses, too */
        setsockopt(file, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
    if (bind(file, address->ai_addr, address->ai_addrlen) == 0 && listen(file, SOCKET_BACKLOG) == 0)
        return file;
    int error = errno;
    close(file);
    errno = error;
    return -1;
}

int socket_listen(const char *flag, const char *address, char *problem)
{
    char host[HOST_BYTES];
    const char *port = NULL;
    struct addrinfo *found = NULL;
    struct addrinfo hints = {.ai_family = address[0] == '[' ? AF_INET6 : AF_INET,
                             .ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    int code = split(address, host, &port) ? getaddrinfo(host, port, &hints, &found) : EAI_NONAME;
    if (code != 0) {
        fail(problem, "%s: cannot listen on '%s': %s", flag, address, gai_strerror(code));
        return -1;
    }
    int file = listen_on(found), error = errno;
    freeaddrinfo(found);
    if (file < 0)
        fail_to_bind(flag, address, error, problem);
    return file;
}

bool socket_is_loopback(int file)
{
    union {
        struct sockaddr any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } address = {0};
    socklen_t size = sizeof address;
    if (getsockname(file, &address.any, &size) != 0)
        return false;
    if (address.any.sa_family == AF_INET)
        return ntohl(address.four.sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return IN6_IS_ADDR_LOOPBACK(&address.six.sin6_addr);
}

void *socket_bind_peers(void *context, const char *flag, const char *address, char *problem)
{
    void *socket = new_socket(context, ZMQ_ROUTER, problem);
    if (socket == NULL)
        return NULL;
    set_tcp(socket);
    set(socket, ZMQ_ROUTER_MANDATORY, 1);
    set(socket, ZMQ_ROUTER_HANDOVER, 1);
    warden_lock_socket(socket, wire_keys_default(), true);
    int file = socket_listen(flag, address, problem);
    if (file < 0) {
        zmq_close(socket);
        return NULL;
    }
    set(socket, ZMQ_USE_FD, file);
    int failed = zmq_bind(socket, "tcp://127.0.0.1:0"); /* it looks at the file only, and owns it now */
    assert(failed == 0);
    (void)failed;
    return socket;
}

void *socket_new_peer(void *context, const struct wire_client *identity, char *problem)
{
    void *socket = new_socket(context, ZMQ_DEALER, problem);
    if (socket == NULL)
        return NULL;
    set_tcp(socket);
    set(socket, ZMQ_IMMEDIATE, 1);
    warden_lock_socket(socket, wire_keys_default(), false);
    set(socket, ZMQ_CONNECT_TIMEOUT, SOCKET_CONNECT_TIMEOUT_MS);
    set(socket, ZMQ_RECONNECT_IVL, SOCKET_RECONNECT_MS);
    set(socket, ZMQ_RECONNECT_IVL_MAX, RECONNECT_MAX_MS);
    int failed = identity == NULL ? 0
                                  : zmq_setsockopt(socket, ZMQ_ROUTING_ID, identity->bytes,
                                                   identity->size);
    assert(failed == 0);
    (void)failed;
    return socket;
}

/* Of a socket that was bound. */
static void get_endpoint(void *socket, char endpoint[SOCKET_ENDPOINT_BYTES])
{
    size_t size = SOCKET_ENDPOINT_BYTES;
    int failed = zmq_getsockopt(socket, ZMQ_LAST_ENDPOINT, endpoint, &size);
    assert(failed == 0 && strncmp(endpoint, "tcp://", 6) == 0);
    (void)failed;
}

int socket_descriptor(void *socket)
{
    int descriptor = -1;
    size_t size = sizeof descriptor;
    int failed = zmq_getsockopt(socket, ZMQ_FD, &descriptor, &size);
    assert(failed == 0);
    (void)failed;
    return descriptor;
}

void socket_bound_address(void *socket, char address[SOCKET_ENDPOINT_BYTES])
{
    char endpoint[SOCKET_ENDPOINT_BYTES];
    get_endpoint(socket, endpoint);
    snprintf(address, SOCKET_ENDPOINT_BYTES, "%s", endpoint + 6);
}

struct wire_client_address socket_far_address(int file)
{
    struct wire_client_address address = {.host = WIRE_MAPPED_IPV4};
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } name = {.v6 = {0}};
    socklen_t size = sizeof name;
    const int family = getpeername(file, &name.any, &size) == 0 ? name.any.sa_family : AF_UNSPEC;
    if (family == AF_INET) {
        memcpy(address.host + sizeof WIRE_MAPPED_IPV4 - 1, &name.v4.sin_addr, sizeof name.v4.sin_addr);
        memcpy(address.port, &name.v4.sin_port, sizeof address.port);
    } else if (family == AF_INET6) {
        memcpy(address.host, &name.v6.sin6_addr, sizeof address.host);
        memcpy(address.port, &name.v6.sin6_port, sizeof address.port);
    }
    return address;
}

void socket_far_number(int file, char number[WIRE_NUMBER_BYTES])
{
    static const char MAPPED[] = "::ffff:";
    struct sockaddr_storage name;
    socklen_t size = sizeof name;
    char host[WIRE_NUMBER_BYTES] = "an unknown address";
    if (getpeername(file, (struct sockaddr *)&name, &size) == 0)
        getnameinfo((struct sockaddr *)&name, size, host, sizeof host, NULL, 0, NI_NUMERICHOST);
    bool is_mapped = strncmp(host, MAPPED, strlen(MAPPED)) == 0;
    snprintf(number, WIRE_NUMBER_BYTES, "%s", is_mapped ? host + strlen(MAPPED) : host);
}
