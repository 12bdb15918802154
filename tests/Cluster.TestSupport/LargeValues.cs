namespace Cluster.TestSupport;

/// <summary>Commands on one large value of each type. Words are split at spaces, a tab stands for a space, and @ for a hash tag.</summary>
public static class LargeValues
{
    private const int Elements = 100_000;

    public static readonly string[] Filling =
    [
        Script("redis.call('rpush',KEYS[1],math.fmod(i,10)==0\tand\t'gone'\tor\ti)", "@l"), Script("redis.call('hset',KEYS[1],i,i)", "@h"),
        Script("redis.call('sadd',KEYS[1],'m'..i)", "@t"), Script("redis.call('zadd',KEYS[1],i,'m'..i)", "@z"),
        Script("redis.call('xadd',KEYS[1],i,'f',i)", "@x"), "XGROUP CREATE @x g 0", "SETRANGE @s 4000000 x", "BITOP NOT @b @s",
    ];

    public static readonly string[] Writes = """
        SETBIT @b 77 0 | SETBIT @b 40000000 0 | BITFIELD @b SET u8 8000 7 | SETRANGE @b 100000 text | APPEND @b more
        EXPIREAT @b 4000000000 | SETBIT @b 9 0 | PERSIST @b | RENAME @b @b2 | COPY @b2 @b3 | BITOP AND @b4 @b2 @s | DEL @b3 @b4
        LREM @l -1 gone | LREM @l 0 gone | LINSERT @l BEFORE 50001 new | LSET @l 40000 set | LPUSH @l a | RPOP @l | LMOVE @l @l LEFT RIGHT
        LPOP @l 5000 | LTRIM @l 10000 -10000 | EXPIREAT @l 4000000000 | RENAME @l @l2 | SORT @l2 ALPHA STORE @l3 | UNLINK @l3
        HSET @h 5 new | HINCRBY @h 6 1 | HDEL @h 7 | HEXPIREAT @h 4000000000 FIELDS 1 8 | HPERSIST @h FIELDS 1 8 | RENAME @h @h2
        SADD @t new | SREM @t m5 | SMOVE @t @t2 m6 | SUNIONSTORE @t3 @t @t2 | SDIFFSTORE @t4 @t3 @t | COPY @t @t5 | RENAME @t @t6
        ZADD @z 5.5 new | ZINCRBY @z 3 m9 | ZREM @z m8 | ZPOPMIN @z 1000 | ZREMRANGEBYSCORE @z 2000 4000 | ZREMRANGEBYRANK @z 100 20000
        ZRANGESTORE @z2 @z 0 -1 | ZUNIONSTORE @z3 2 @z @z2 | RENAME @z @z4
        XADD @x 200000 f v | XDEL @x 5 | XREADGROUP GROUP g ann COUNT 1000 STREAMS @x > | XACK @x g 7 | XCLAIM @x g bob 0 8 JUSTID
        XTRIM @x MAXLEN 50000 | RENAME @x @x2
        """.Split(['|', '\n'], StringSplitOptions.TrimEntries);

    private static string Script(string call, string key) => $"EVAL for\ti=1,{Elements}\tdo\t{call}\tend 1 {key}";
}
