#include "tools/admin/backup/lost.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "wire/cli/say.h"

enum { NAMES_BYTES = WIRE_PARTITION_COUNT_MAX * sizeof ", s255" };

const char *lost_given;

/* Adds a partition such as s2 to *lost. Returns the rest of the text, or NULL if it begins with no
 * such name. */
static const char *read_name(const char *text, struct wire_partitions *lost)
{
    char *end;
    if (tolower((unsigned char)text[0]) != 's' || !isdigit((unsigned char)text[1]))
        return NULL;
    unsigned long partition = strtoul(text + 1, &end, 10);
    if (partition >= WIRE_PARTITION_COUNT_MAX)
        return NULL;
    wire_partitions_add(lost, (uint32_t)partition);
    return end;
}

struct wire_partitions lost_take(const struct admin *admin)
{
    struct wire_partitions lost = {0};
    const char *rest = lost_given == NULL ? "" : read_name(lost_given, &lost);
    while (rest != NULL && rest[0] == ',')
        rest = read_name(rest + 1, &lost);
    if (rest == NULL || rest[0] != '\0')
        wire_flags_fail(admin->program, "lost", lost_given, "partitions, such as s2 or s0,s2");
    return lost;
}

static const char *name_all(const struct wire_partitions *partitions, char names[NAMES_BYTES])
{
    size_t size = 0;
    names[0] = '\0';
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (wire_partitions_has(partitions, i))
            size += (size_t)snprintf(names + size, NAMES_BYTES - size, "%ss%" PRIu32,
                                     size == 0 ? "" : ", ", i);
    }
    return names;
}

void lost_tell(const struct archive *archive)
{
    char names[NAMES_BYTES];
    if (archive->missing_slots > 0)
        wire_say("PARTIAL: the keys of %" PRIu32 " of %d hash slots are missing; left out: %s",
                 archive->missing_slots, WIRE_HASH_SLOT_COUNT, name_all(&archive->lost, names));
    if (wire_partitions_count(&archive->damaged) > 0)
        wire_say("PARTIAL: the directories of %s were damaged; keys may be missing or have other "
                 "values, and transactions may be incomplete",
                 name_all(&archive->damaged, names));
    if (archive->undecided > 0)
        wire_say("%" PRIu64 " parts of transactions waited for the decision of a missing partition "
                 "and are left out; other parts of them may have taken effect",
                 archive->undecided);
}
