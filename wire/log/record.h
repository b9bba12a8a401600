/* Durable records: what is on the disk, each with a checksum.
 *
 * Slot record, one per slot of the log, little-endian:
 *
 *      0  u8  format          4
 *      1  u8  flags           bit 0: learned, i.e. known chosen whatever the ballot
 *      2  u8  ballot replica
 *      3  u8  zero
 *      4  u32 batch size      bytes
 *      8  u64 slot
 *     16  u64 ballot round    of QuePaxa: the register (wire/log/register.h)
 *     24  u64 batch checksum  as in the batch itself
 *     32  u64 checksum        over bytes 0..31
 *     40  the batch, as it was on the wire
 *
 * A record without a ballot (round 0) says that the slot was dropped: whoever looks for the slot finds nothing. Its batch
 * is empty. So a slot that lost is told from one that got lost.
 *
 * The small records (hard state, identity, mark) are `[format u8][checksum u64][msgpack]`.
 *
 * A record that is there but does not check is WIRE_DAMAGED, never "absent" (Alagappan et al.,
 * "Protocol-Aware Recovery", FAST 2018): a damaged vote was a vote. */
#ifndef MADKV_WIRE_RECORD_H
#define MADKV_WIRE_RECORD_H

#include "wire/log/electorate.h"
#include "wire/base/limits.h"
#include "wire/base/pack.h"

#define WIRE_SLOT_RECORD_PREFIX 40
#define WIRE_SLOT_RECORD_CHECKSUM 32 /* where in the prefix its checksum is */
#define WIRE_RECORD_FORMAT 4
/* Records of this format say the same in the same bytes and are read as well: a directory of it is converted when it is
 * opened (actors/storage/log/convert.h). Any other one is another program's. */
#define WIRE_RECORD_FORMAT_BEFORE 3
/* The identity record alone has this one from before a log holds a note of a feature that programs of commit c9a539e do
 * not know (wire/log/feature.h): they would take that note for damage, and now refuse the directory as it is. */
#define WIRE_RECORD_FORMAT_NOTED 5
/* The hard state has this one once it holds an electorate, and the identity record from before that. It implies NOTED. */
#define WIRE_RECORD_FORMAT_ELECTORATE 6
/* The identity record has this one from before the directory holds anything that programs of commit 3015e02 do not know,
 * such as a note of a feature above bit 7. They refuse the directory and change nothing in it. */
#define WIRE_RECORD_FORMAT_LIFE_CYCLE 7
/* Likewise, and the state may have runs (actors/storage/lmdb/runs.h). A note of such a feature brings this one. */
#define WIRE_RECORD_FORMAT_RUNS 8
/* Likewise for programs of commit f13f9c0: a note of a feature above bit 12 brings this one, and so does QuePaxa. */
#define WIRE_RECORD_FORMAT_LARGE_PARTS 9
/* Likewise for programs of commit 744dade: a note of a feature above bit 17 brings this one. */
#define WIRE_RECORD_FORMAT_ORIGIN 10
/* Likewise for programs of commit 996026f: a note of a feature above bit 24 brings this one. */
#define WIRE_RECORD_FORMAT_ONLY_VOTER 11
/* The state may have an expiry index, and records with a hash of their head (actors/storage/base.h). */
#define WIRE_RECORD_FORMAT_EXPIRIES 11
/* Likewise for programs of commit 8f2b7e6: a note of a feature above bit 25 brings this one. The state's pairs may be in sorted
 * files (actors/storage/sorted/README.md). */
#define WIRE_RECORD_FORMAT_SORTED 12
/* The highest format that this program reads. */
#define WIRE_RECORD_FORMAT_NEWEST WIRE_RECORD_FORMAT_SORTED

/* The format that the identity record needs before the log notes these features (wire/log/feature.h). */
uint8_t wire_record_format_for(uint64_t features);

struct wire_slot_record {
    wire_slot slot;            /* where in the log */
    struct wire_ballot ballot; /* under which it was accepted */
    bool learned;              /* known chosen whatever the ballot */
    struct span batch;         /* points into the record */
};

/* Writes the prefix; the batch goes behind it unchanged. The batch must have been checked. */
void wire_slot_record_encode(const struct wire_slot_record *record,
                             uint8_t prefix[WIRE_SLOT_RECORD_PREFIX]);
/* WIRE_OK, or WIRE_DAMAGED: also if it is a good record of another slot than `slot`. */
enum wire_error wire_slot_record_decode(struct span bytes, wire_slot slot,
                                        struct wire_slot_record *record);
/* The same of any slot, where bytes may go on behind the record. *size: of the record. */
enum wire_error wire_slot_record_find(struct span bytes, struct wire_slot_record *record, size_t *size);
/* The same without a look at the batch, which may be damaged. */
enum wire_error wire_slot_record_skim(struct span bytes, struct wire_slot_record *record, size_t *size);

/* What an acceptor may never forget, beside its slots. */
struct wire_hard_state {
    struct wire_ballot promised; /* no lower ballot gets a vote; never falls */
    wire_slot chosen;            /* all slots up to it are chosen as the log has them; never falls */
    wire_slot cut;               /* slots up to it are no longer in the log; never falls */
    bool admitted;               /* this disk may vote: it is the replica's first, or it knows all that
                                    the ones before it may have voted for */
    struct wire_birth births[WIRE_REPLICA_COUNT_MAX]; /* newest of each replica, as far as known here;
                                    the own one only if it was taken since the directory was formatted */
    struct wire_electorate electorate; /* the newest known; without voters: the flags say how many vote */
};

void wire_hard_state_encode(const struct wire_hard_state *state, struct wire_writer *out);
enum wire_error wire_hard_state_decode(struct span bytes, struct wire_hard_state *state);

/* What the tables of a log say of themselves and of the journal beside them. */
struct wire_mark {
    uint64_t mark;  /* the journal's (wire/log/journal.h) */
    uint64_t begin; /* where in it the first commit begins that the tables do not know of */
    uint64_t slots; /* how many slots they have */
    uint64_t sum;   /* of the checksums of their records' prefixes, modulo 2^64 */
};

void wire_mark_encode(const struct wire_mark *mark, struct wire_writer *out);
enum wire_error wire_mark_decode(struct span bytes, struct wire_mark *mark);

/* The first bytes of a journal's file, by which it and the tables know each other. */
struct wire_journal_head {
    uint64_t marks[2]; /* its own; while a new one is on its way into the tables, the one before and the new one */
    uint64_t bytes;    /* of the ring */
    uint64_t start;    /* of the process that wrote this, as its identity counts them */
};

void wire_journal_head_encode(const struct wire_journal_head *head, struct wire_writer *out);
enum wire_error wire_journal_head_decode(struct span bytes, struct wire_journal_head *head);

/* The format of a small record, whether this program knows it or not, where those from NOTED to NEWEST count as
 * WIRE_RECORD_FORMAT; 0: the record is damaged. */
unsigned wire_record_format(struct span bytes);

/* What format 3 has and this one does not. Its journal was in segments, records of the table `meta` called "journal",
 * "journal.1" and so on, and what a commit had put there stayed there: for such a slot the table `log` says the place. */
struct wire_mark_3 {
    uint64_t mark;    /* of all commits that the tables do not know of */
    uint32_t segment; /* where they are */
    uint32_t begin;   /* of the first one, in that segment */
};

struct wire_place_3 {
    uint32_t segment;
    uint32_t offset;
    uint32_t size;
};

enum wire_error wire_mark_3_decode(struct span bytes, struct wire_mark_3 *mark);
/* False: it is none, but a slot record. */
bool wire_place_3_decode(struct span bytes, struct wire_place_3 *place);

/* Whose directory this is. */
struct wire_identity {
    uint64_t cluster;        /* as founded; 0: not known yet */
    uint64_t topology;       /* managers: checksum of the topology flags */
    uint32_t group;          /* partition, or WIRE_GROUP_MANAGERS */
    wire_replica replica;    /* which replica */
    uint8_t replica_count;   /* r of the group, as the flags say */
    uint8_t keepers;         /* wire_electorate_keepers of the hard state, known even if that is damaged; 0: as the flags say */
    uint8_t format;          /* a program must know this record format to open the directory; 0: WIRE_RECORD_FORMAT */
    enum wire_protocol protocol; /* how the group agrees: what its slots and promises mean */
    uint32_t partitions;     /* servers: how many partitions shared the hash slots at first; 0: not known. A partition that is
                                not one of them began without slots */
    bool has_tags;           /* servers: the cluster was founded with key tags */
    wire_incarnation incarnation; /* servers: of the partition (wire/kv/lifecycle.h) */
    bool is_founder;         /* servers: this directory is the replica's first, joined before its group changed its voters,
                                and was never used by a program before format 7 (smr/api/quest.h) */
    struct wire_birth birth; /* of this directory; generation 0: may not vote yet */
    uint64_t start;          /* lives of the process on it so far */
};

/* Keeps programs that do not know this record format out of the directory. Never lowers the format. */
void wire_identity_raise_format(struct wire_identity *identity, uint8_t format);
void wire_identity_encode(const struct wire_identity *identity, struct wire_writer *out);
enum wire_error wire_identity_decode(struct span bytes, struct wire_identity *identity);

#endif
