/* Decides what a task writes, and what it answers. The module is pure. */
#ifndef MADKV_CONSUL_RULES_H
#define MADKV_CONSUL_RULES_H

#include "client/http/consul/task.h"
#include "client/http/consul/view.h"

/* Runs the task's next page after the view's earlier writes. now_us: since 1970.
 *
 * The result counts only if the view has no miss, and its transaction commits: task_advance then
 * takes it. Until then the task may run again. A task that is refused leaves no write. */
void rules_run(struct view *view, struct task *task, uint64_t now_us);

#endif
