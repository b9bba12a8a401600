#include "tools/admin/replay/room.h"

#include <sys/stat.h>

#include "actors/os/disk.h"
#include "actors/storage/sorted/sorted.h"
#include "tools/admin/replay/scratch.h"
#include "tools/monitor/words.h"
#include "wire/cli/say.h"

enum { INDEX_BYTES = 10 }; /* that a sorted file needs at least for each pair */

static uint64_t bytes_of_pairs(const struct archive *full)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < full->partition_count; i++) {
        const struct smr_totals *totals = &full->parts[i].totals;
        bytes += sorted_live_bytes(totals->pairs, totals->bytes) + totals->pairs * INDEX_BYTES;
    }
    return bytes;
}

/* The replay reports a log that is missing. */
static uint64_t bytes_of_logs(const struct moments *moments, const struct moment *goal,
                              uint64_t number)
{
    uint64_t bytes = goal->log_bytes;
    for (; number < goal->number; number++) {
        struct piece log;
        struct stat about;
        moments_open_piece(moments, number, "log", &log);
        bytes += stat(log.path, &about) == 0 ? (uint64_t)about.st_size : 0;
        piece_close(&log);
    }
    return bytes;
}

static const char *text_of(uint64_t bytes, char text[WORDS_BYTES])
{
    return words_bytes(text, (struct picture_number){true, bytes});
}

bool room_for_replay(const struct moments *moments, const struct moment *goal,
                     const struct archive *full, uint64_t number)
{
    char texts[2][WORDS_BYTES];
    const uint64_t free_bytes = disk_free_bytes(scratch_directory());
    const uint64_t least = bytes_of_pairs(full);
    const uint64_t most = least + bytes_of_logs(moments, goal, number);
    if (free_bytes < least)
        wire_say("'%s' has %s free, and the replay needs at least %s: set TMPDIR to a larger disk",
                 scratch_directory(), text_of(free_bytes, texts[0]), text_of(least, texts[1]));
    else if (free_bytes < most)
        wire_warn("'%s' has %s free, and the replay needs about %s if the logs only add keys; "
                  "TMPDIR can name a larger disk",
                  scratch_directory(), text_of(free_bytes, texts[0]), text_of(most, texts[1]));
    return free_bytes >= least;
}
