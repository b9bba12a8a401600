#include "client/redis/base/lacks.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

struct lacks {
    char names[LACKS_MAX][LACKS_NAME_BYTES]; /* in the order in which they came */
    size_t count;                            /* how many */
};

struct lacks *lacks_new(void)
{
    return wire_calloc(1, sizeof(struct lacks));
}

void lacks_free(struct lacks **self)
{
    free(*self);
    *self = NULL;
}

static bool is_name(struct span word)
{
    for (size_t i = 0; i < word.size; i++)
        if (!isalnum(word.data[i]) && word.data[i] != '-' && word.data[i] != '.' &&
            word.data[i] != '_')
            return false;
    return true;
}

bool lacks_name(struct span command, struct span subcommand, char name[LACKS_NAME_BYTES])
{
    if (command.size == 0 || command.size + 1 + subcommand.size >= LACKS_NAME_BYTES ||
        !is_name(command) || !is_name(subcommand))
        return false;
    snprintf(name, LACKS_NAME_BYTES, "%.*s%s%.*s", (int)command.size, (const char *)command.data,
             subcommand.size == 0 ? "" : " ", (int)subcommand.size, (const char *)subcommand.data);
    for (char *at = name; *at != '\0'; at++)
        *at = (char)toupper((unsigned char)*at);
    return true;
}

/* Returns true if the list has the first `size` bytes of the name between two commas. */
static bool is_listed(const char *list, const char *name, size_t size)
{
    char wanted[LACKS_NAME_BYTES + 2];
    snprintf(wanted, sizeof wanted, ",%.*s,", (int)size, name);
    return strstr(list, wanted) != NULL;
}

bool lacks_is_of_redis(const char *name)
{
    static const char all[] =
        ","
        "ACL,ASKING,BGREWRITEAOF,BGSAVE,BITCOUNT,BITFIELD,BITFIELD_RO,BITOP,BITPOS,BLMOVE,BLMPOP,"
        "BLPOP,BRPOP,BRPOPLPUSH,BZMPOP,BZPOPMAX,BZPOPMIN,CLIENT KILL,CLIENT NO-EVICT,CLIENT PAUSE,"
        "CLIENT REPLY,CLIENT UNBLOCK,CLIENT UNPAUSE,CLUSTER,COMMAND GETKEYSANDFLAGS,"
        "CONFIG RESETSTAT,CONFIG "
        "REWRITE,DEBUG,DUMP,FAILOVER,FCALL,FCALL_RO,FUNCTION,GEOADD,GEODIST,"
        "GEOHASH,GEOPOS,GEORADIUS,GEORADIUS_RO,GEORADIUSBYMEMBER,GEORADIUSBYMEMBER_RO,GEOSEARCH,"
        "GEOSEARCHSTORE,GETBIT,HDEL,HEXISTS,HGET,HGETALL,HINCRBY,HINCRBYFLOAT,HKEYS,HLEN,HMGET,"
        "HMSET,HRANDFIELD,HSET,HSETNX,HSTRLEN,HVALS,LASTSAVE,LATENCY,LCS,LINDEX,LINSERT,LLEN,LMOVE,"
        "LMPOP,LOLWUT,LPOP,LPOS,LPUSH,LPUSHX,LRANGE,LREM,LSET,LTRIM,MEMORY,MIGRATE,MODULE,MONITOR,"
        "MOVE,OBJECT,PFADD,PFCOUNT,PFDEBUG,PFMERGE,PFSELFTEST,PSYNC,PUBLISH,PUBSUB SHARDCHANNELS,"
        "PUBSUB SHARDNUMSUB,REPLCONF,REPLICAOF,RESTORE,RESTORE-ASKING,ROLE,RPOP,"
        "RPOPLPUSH,RPUSH,RPUSHX,SADD,SAVE,SCARD,SCRIPT DEBUG,SDIFF,SDIFFSTORE,SETBIT,SHUTDOWN,"
        "SINTER,SINTERCARD,SINTERSTORE,SISMEMBER,SLAVEOF,SLOWLOG,SMEMBERS,SMISMEMBER,SMOVE,SORT,"
        "SORT_RO,SPOP,SPUBLISH,SRANDMEMBER,SREM,SSUBSCRIBE,SUNION,SUNIONSTORE,SUNSUBSCRIBE,SWAPDB,"
        "SYNC,WAIT,XACK,XADD,XAUTOCLAIM,XCLAIM,XDEL,XGROUP,XINFO,XLEN,XPENDING,XRANGE,XREAD,"
        "XREADGROUP,XREVRANGE,XSETID,XTRIM,ZADD,ZCARD,ZCOUNT,ZDIFF,ZDIFFSTORE,ZINCRBY,ZINTER,"
        "ZINTERCARD,ZINTERSTORE,ZLEXCOUNT,ZMPOP,ZMSCORE,ZPOPMAX,ZPOPMIN,ZRANDMEMBER,ZRANGE,"
        "ZRANGEBYLEX,ZRANGEBYSCORE,ZRANGESTORE,ZRANK,ZREM,ZREMRANGEBYLEX,ZREMRANGEBYRANK,"
        "ZREMRANGEBYSCORE,ZREVRANGE,ZREVRANGEBYLEX,ZREVRANGEBYSCORE,ZREVRANK,ZSCORE,ZUNION,"
        "ZUNIONSTORE,";
    return is_listed(all, name, strlen(name));
}

bool lacks_is_banned(const char *name)
{
    static const char all[] =
        ",ACL,BGREWRITEAOF,BGSAVE,CLIENT KILL,CLIENT PAUSE,CLUSTER,CONFIG REWRITE,CONFIG SET,DEBUG,"
        "FAILOVER,MIGRATE,MODULE,PSYNC,REPLCONF,REPLICAOF,SAVE,SCRIPT DEBUG,SHUTDOWN,SLAVEOF,SYNC,";
    return is_listed(all, name, strlen(name)) || is_listed(all, name, strcspn(name, " "));
}

bool lacks_add(struct lacks *self, const char *name)
{
    for (size_t i = 0; i < self->count; i++)
        if (strcmp(self->names[i], name) == 0)
            return false;
    if (self->count == LACKS_MAX)
        return false;
    snprintf(self->names[self->count++], LACKS_NAME_BYTES, "%s", name);
    return true;
}

size_t lacks_count(const struct lacks *self)
{
    return self == NULL ? 0 : self->count;
}

const char *lacks_at(const struct lacks *self, size_t index)
{
    assert(index < self->count);
    return self->names[index];
}
