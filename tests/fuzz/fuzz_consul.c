/* Requests to Consul's routes, one a line, and its stored records. Each answer must be JSON. */
#include <assert.h>
#include <stdlib.h>

#include "tests/fuzz/fuzz_decoders.h"
#include "tests/unit/consul/stage.h"

static void ask(struct stage *stage, const char *line)
{
    const struct task *task = &stage->last;
    stage_ask(stage, line);
    if (task->problem[0] != '\0' || task->is_raw || task->status == 404)
        return;
    json_t *tree = json_loadb((const char *)task->body.data, task->body.size,
                              JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL, NULL);
    assert(tree != NULL);
    json_decref(tree);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct stage stage;
    char *text = wire_calloc(1, size + 1), *rest = NULL;
    if (size > 0)
        memcpy(text, data, size);
    stage.shrinks = size % 8;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
        if (line[0] == '=' || line[0] == '+')
            stage_set(&stage, line[0] == '=' ? "kv/a" : "session/" ANN, line[1] ? line + 1 : NULL);
        else
            ask(&stage, line);
    stage_clear(&stage);
    free(text);
    return 0;
}
