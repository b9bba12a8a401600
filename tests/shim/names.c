/* A name server that misbehaves, loaded before the C library. MADKV_NAMES is a file with a line for
 * each host, or some for one that has several numbers:
 *
 *     HOST NUMBER     its number
 *     HOST silent     no answer: the look-up fails after SILENCE_MS
 *     HOST unknown    there is no such host
 *
 * It is read at each look-up, so that a test can change it. Other hosts have the numbers that the
 * system knows. */
#include <dlfcn.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SILENCE_MS = 30000, FIELD_BYTES = 256 };

typedef int lookup(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* The host's line behind `skipped` others of it. False: the file has none. */
static int find(const char *host, int skipped, char answer[FIELD_BYTES])
{
    char name[FIELD_BYTES];
    const char *path = getenv("MADKV_NAMES");
    FILE *file = path == NULL ? NULL : fopen(path, "re");
    int found = 0;
    while (file != NULL && !found && fscanf(file, "%255s %255s", name, answer) == 2)
        found = strcmp(name, host) == 0 && skipped-- == 0;
    if (file != NULL)
        fclose(file);
    return found;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library gives none */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    char answer[FIELD_BYTES];
    lookup *next;
    *(void **)&next = dlsym(RTLD_NEXT, "getaddrinfo");
    if (host == NULL || !find(host, 0, answer))
        return next(host, service, hints, found);
    if (strcmp(answer, "unknown") == 0)
        return EAI_NONAME;
    if (strcmp(answer, "silent") == 0) {
        poll(NULL, 0, SILENCE_MS);
        return EAI_AGAIN;
    }
    int error = 0;
    for (int i = 0; error == 0 && find(host, i, answer); i++) {
        error = next(answer, service, hints, found);
        while (error == 0 && *found != NULL)
            found = &(*found)->ai_next;
    }
    return error;
}
