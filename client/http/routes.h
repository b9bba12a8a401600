/* The table of paths and methods, and all that can be checked before a request's body arrives.
 * openapi.yaml describes the same table. */
#ifndef MADKV_HTTP_ROUTES_H
#define MADKV_HTTP_ROUTES_H

#include "client/http/request.h"

struct route {
    const char *method;                   /* GET, PUT, ... */
    const char *path;                     /* if it ends with a slash, a key follows */
    void (*run)(struct request *request); /* called once the body is complete */
    size_t body_bytes_max;                /* 0: it takes no body */
    unsigned parameters;                  /* a bit for each enum parameter that it takes */
    unsigned traits;                      /* a bit for each trait in routes.c */
};

enum { ROUTES_METHODS_BYTES = 64 };

/* If only the method differs, it adds the route's to the list `methods`, which begins empty. */
bool route_matches(const struct route *route, const char *method, const char *path,
                   char methods[ROUTES_METHODS_BYTES]);
void routes_refuse_method(struct request *request, const char *method, const char *methods);

/* Admits the request, and sets its route, key, parameters and time-out; or replies to it.
 * path: with its %XX. */
void routes_admit(struct request *request, const char *method, const char *path);

#endif
