#include "smr/peer.h"

void smr_peer_become(struct smr_peer *self, struct wire_birth birth, uint64_t start)
{
    bool is_same_disk = birth_equal(birth, self->birth);
    if (!is_same_disk)
        self->disk = (struct smr_peer_disk){0};
    if (!is_same_disk || start != self->start)
        self->process = (struct smr_peer_process){0};
    if (start != 0 && (self->least_start == 0 || start < self->least_start))
        self->least_start = start;
    self->birth = birth;
    self->start = start;
}
