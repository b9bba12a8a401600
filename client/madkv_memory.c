/* Turns a failed allocation into an error of the library's call (HANDLE_ENTER).
 *
 * The code below the handle is that of the servers, whose allocations never return NULL. So a
 * failed one jumps back to the function of madkv.h that the thread is in. The handle is then half
 * changed: it makes no more calls, and madkv_close frees it. For that, each count in it rises only
 * after the allocation that it counts. */
#include "client/madkv_inside.h"

#include <pthread.h>
#include <stdio.h>

/* The thread's innermost struct handle_rescue. A thread-local variable would not do: in a library
 * that dlopen loaded, its first use allocates, and ends the process if that fails. */
static pthread_key_t innermost;
static bool has_key;

static void explain(struct madkv *kv)
{
    kv->reason = CLIENT_REASON_NO_MEMORY;
    snprintf(kv->problem, sizeof kv->problem, "%s",
             HANDLE_NO_MEMORY ": writes in flight may or may not be applied");
}

void handle_run_out_of_memory(void)
{
    struct handle_rescue *own = pthread_getspecific(innermost);
    if (own == NULL)
        return;
    struct madkv *kv = own->kv;
    if (kv == NULL)
        longjmp(own->to, 1);
    kv->is_broken = true;
    explain(kv);
    if (kv->options.notice != NULL)
        kv->options.notice(kv->options.notice_argument, HANDLE_NO_MEMORY);
    longjmp(own->to, 1);
}

void handle_watch_memory(void)
{
    has_key = pthread_key_create(&innermost, NULL) == 0;
    if (has_key)
        wire_on_no_memory(handle_run_out_of_memory);
}

bool handle_enter(struct madkv *kv, struct handle_rescue *own)
{
    own->kv = kv;
    own->outer = has_key ? pthread_getspecific(innermost) : NULL;
    if (has_key && pthread_setspecific(innermost, own) != 0)
        kv->is_broken = true;
    if (kv->is_broken)
        explain(kv);
    return !kv->is_broken;
}

bool handle_enter_thread(struct handle_rescue *own)
{
    own->kv = NULL;
    own->outer = has_key ? pthread_getspecific(innermost) : NULL;
    return !has_key || pthread_setspecific(innermost, own) == 0;
}

void handle_leave(struct handle_rescue *own)
{
    if (has_key)
        pthread_setspecific(innermost, own->outer);
}
