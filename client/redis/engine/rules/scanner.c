#include "client/redis/engine/rules/scanner.h"

#include <ctype.h>
#include <stdlib.h>

/* The most frequent ones first. A command that is missing here only costs room in the log. */
static const char READS[] =
    " get mget hget hmget hgetall exists ping lrange smembers zrange ttl pttl type bitcount "
    "bitfield_ro bitpos command dbsize dump echo eval_ro evalsha_ro expiretime fcall_ro geodist "
    "geohash geopos georadius_ro georadiusbymember_ro geosearch getbit getrange hexists "
    "hexpiretime hkeys hlen hpexpiretime hpttl hrandfield hscan hstrlen httl hvals info keys lcs "
    "lindex llen lpos memory monitor object pexpiretime psubscribe pubsub punsubscribe randomkey "
    "scan scard sdiff select sinter sintercard sismember slowlog smismember sort_ro srandmember "
    "sscan ssubscribe strlen subscribe substr sunion sunsubscribe time unsubscribe xinfo xlen "
    "xpending xrange xread xrevrange zcard zcount zdiff zinter zintercard zlexcount zmscore "
    "zrandmember zrangebylex zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore "
    "zrevrank zscan zscore zunion ";

bool scanner_is_among(const char *name, const char *list)
{
    char word[SCANNER_TEXT_BYTES + 2] = " ";
    const size_t size = strnlen(name, SCANNER_TEXT_BYTES - 1);
    memcpy(word + 1, name, size);
    word[size + 1] = ' ';
    return strstr(list, word) != NULL;
}

bool scanner_only_reads(const char *name)
{
    return scanner_is_among(name, READS);
}

static void skip(struct span *in, size_t size)
{
    *in = span_of(in->data + size, in->size - size);
}

/* Returns true if the string has ended. */
static bool take_string(struct scanner *self, struct span *in)
{
    const size_t size = in->size < self->string_left ? in->size : (size_t)self->string_left;
    size_t known = self->has_name ? sizeof self->name : strlen(self->name);
    for (size_t i = 0; i < size && i + 2 < self->string_left && known + 1 < sizeof self->name; i++)
        self->name[known++] = isgraph(in->data[i]) ? (char)tolower(in->data[i]) : '?';
    skip(in, size);
    self->string_left -= size;
    self->has_name |= self->string_left == 0;
    return self->string_left == 0;
}

/* Returns true if the line has ended. */
static bool take_line(struct scanner *self, struct span *in)
{
    const uint8_t *end = memchr(in->data, '\n', in->size);
    const size_t size = end == NULL ? in->size : (size_t)(end - in->data) + 1;
    const size_t room = sizeof self->line - 1 - self->line_size;
    memcpy(self->line + self->line_size, in->data, size < room ? size : room);
    self->line_size += size < room ? size : room;
    self->line[self->line_size] = '\0';
    skip(in, size);
    if (end != NULL)
        self->line_size = 0;
    return end != NULL;
}

/* Returns true if the line ends a value; a string ends later. An attribute (|) is no value. */
static bool open_value(struct scanner *self)
{
    const char sign = self->line[0];
    const long long count = strtoll(self->line + 1, NULL, 10);
    if (count < 0 || (!self->has_replies && self->sign != '*'))
        return true;
    if (sign == '*' || sign == '~' || sign == '>')
        self->values_left += (uint64_t)count;
    else if (sign == '%' || sign == '|')
        self->values_left += 2 * (uint64_t)count + (sign == '|');
    else if (sign == '$' || sign == '=' || sign == '!')
        self->string_left = (uint64_t)count + 2;
    return self->string_left == 0;
}

bool scanner_take(struct scanner *self, struct span *in)
{
    while (in->size > 0) {
        if (self->values_left == 0)
            *self = (struct scanner){.has_replies = self->has_replies,
                                     .sign = (char)in->data[0],
                                     .has_name = self->has_replies,
                                     .values_left = 1};
        bool has_ended =
            self->string_left > 0 ? take_string(self, in) : take_line(self, in) && open_value(self);
        if (has_ended && --self->values_left == 0)
            return true;
    }
    return false;
}
