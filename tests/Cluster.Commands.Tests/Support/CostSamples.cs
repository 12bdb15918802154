namespace Cluster.Commands.Tests.Support;

/// <summary>
/// Commands by the complexity that Redis documents for them. `½` stands for half the size of the keys, and `@key` for the DUMP of a key.
/// </summary>
internal static class CostSamples
{
    private const string AtMostLogarithmic = """
        set text v; mset text v; setnx text v; msetnx text v; setex text 9 v; psetex text 9 v; incr number; decr number; incrby number 2
        decrby number 2; incrbyfloat number 1.5; append text v; strlen text; getrange text 5000 5010; substr text -9 -1
        setrange text 5000 v; setbit text 40000 1; getbit text 40000; bitcount text -9 -1; bitfield text set u8 0 1 incrby u8 #½00 1
        bitfield_ro text get u8 0 get u8 #½00; pfadd log new; pfcount log; pfmerge new log; pfdebug encoding log; del text zset
        unlink text hash; exists text; touch text; expire text 9; expire hash 9; pexpire text 9; expireat text 1800000000
        pexpireat text 1800000000000; ttl text; pttl text; expiretime text; pexpiretime text; persist text; type text; rename text new
        rename zset hash; renamenx text new; object encoding set; memory usage zset; swapdb 0 0; hset hash new v; hmset hash m½ v
        hsetnx hash new v; hget hash m½; hmget hash m1 m½; hexists hash m½; hstrlen hash m½; hdel hash m½; hincrby hash m½ 1
        hincrbyfloat hash m½ 1.5; hlen hash; hrandfield hash 9; hscan hash 0; sadd set new; srem set m½; smove set few m½; spop set 9
        scard set; sismember set m½; smismember set m1 m½; srandmember set 9; sscan set 0; sinter set few; sdiff few set set
        sintercard 2 set set limit 5; zadd zset ½ new; zincrby zset 99 m½; zrem zset m½; zcard zset; zscore zset m½; zmscore zset m1 m½
        zrank zset m½; zrevrank zset m½; zrandmember zset 9; zscan zset 0; zrange zset ½ ½; zrevrange zset 0 9
        zrangebyscore zset 0 inf limit ½ 9; zrevrangebyscore zset ½ 0 limit 0 9; zrangebylex words [m½ + limit 0 9
        zrevrangebylex words + - limit ½ 9; zcount zset 1 ½; zlexcount words - [m½; zremrangebyrank zset ½ ½; zpopmin zset; zpopmax zset
        bzpopmin zset 0; bzpopmax zset 0; zmpop 1 zset min; bzmpop 0 1 zset max; zinter 2 zset few; geoadd places 1 1 new
        geopos places m½; geohash places m½; geodist places m1 m½; geosearch places frommember m½ byradius 2 km
        geosearchstore new places frommember m½ bybox 2 2 km; georadius places 1 0 2 km; georadius_ro places 1 0 2 km
        georadiusbymember places m½ 2 km; georadiusbymember_ro places m½ 2 km; lpush list v; rpush list v; lpushx list v; rpushx list v
        lpop list; rpop list; lmpop 1 list left; lmove list list left right; rpoplpush list new; blpop list 0; brpop list 0
        blmpop 0 1 list right; blmove list new left left 0; brpoplpush list new 0; llen list; lindex list ½; lrange list ½ ½
        lset list ½ v; ltrim list 1 -2; xadd stream * f v; xdel stream ½-1; xlen stream; xrange stream ½ + count 9
        xrevrange stream ½ - count 9; xsetid stream 99999; xread count 9 streams stream ½
        xreadgroup group busy c count 9 streams stream ½; xreadgroup group idle c count 9 streams stream >; xack stream busy ½-1
        xpending stream busy; xpending stream busy ½ + 9 c; xclaim stream busy d 0 ½-1; xautoclaim stream busy d 0 ½ count 9
        xinfo stream stream; xinfo stream stream full; xinfo groups stream; xinfo consumers stream busy; xgroup create stream new ½
        xgroup setid stream busy ½; xgroup destroy stream idle
        xnack stream busy fail ids 1 ½-1; xcfgset stream idmp-maxsize 9; xidmprecord stream p a ½-1; xadd stream idmp p a * f v
        xdelex stream delref ids 1 ½-1; xackdel stream busy acked ids 1 ½-1; msetex 1 text v ex 9; delex text; delifeq number 1
        hexpire timed 9 fields 1 m½; hpexpire timed 9 fields 1 m½; hexpireat timed 1800000000 fields 1 m½; httl timed fields 1 m½
        hpexpireat timed 1800000000000 fields 1 m½; hpttl timed fields 1 m½; hexpiretime timed fields 1 m½; hlen timed; rename timed new
        hpexpiretime timed fields 1 m½; hpersist timed fields 1 m½; hgetex timed ex 9 fields 1 m½; hsetex timed ex 9 fields 1 m½ v
        hgetdel timed fields 1 m½; eval return(redis.call('zincrby','zset',9,'m½')) 0
        """;

    private const string ReadingAll = """
        digest text; delex text ifne v
        get text; mget text; getset text v; getdel text; getex text ex 9; lcs text number len; bitcount text; bitpos text 1; dump text
        dump zset; dump stream; sort_ro list alpha; hgetall hash; hkeys hash; hvals hash; hrandfield hash ½; smembers set
        srandmember set ½; sunion set few; sinter set set; sdiff set few few; sintercard 2 set set; zrange zset 0 -1 rev
        zunion 2 zset set; zinter 2 zset set; zdiff 2 zset few; zintercard 2 zset words
        geosearch places frommember m1 byradius 20000 km asc; lrange list 0 -1; linsert list before m½ v; lrem list 0 m½; lpos list m½
        xrange stream - +; xpending stream busy - + ½; eval return#redis.call('hgetall','hash') 0
        """;

    private const string WritingAll = """
        restore-asking new 0 @timed; xtrim stream maxlen ½ delref
        bitop not new text; copy text new; copy zset new; restore new 0 @zset; restore new 0 @stream; sort list alpha store new
        spop set ½; sunionstore new set few; sinterstore new set set; sdiffstore new set few; zrangestore new zset 0 -1
        zunionstore new 2 zset set; zinterstore new 2 zset set; zdiffstore new 2 zset few; zpopmin zset ½; zremrangebyrank zset 1 ½
        zremrangebyscore zset 1 ½; zremrangebylex words - [m4; lpop list ½; ltrim list 1 ½; xtrim stream maxlen ½
        xadd stream minid ½ * f v; xreadgroup group idle c streams stream >; xautoclaim stream busy d 0 0 count ½
        xgroup destroy stream busy; xgroup delconsumer stream busy c
        eval repeat(redis.call)('lpop','list')until(redis.call('llen','list')<½) 0
        """;

    public static IEnumerable<(string Command, bool ReadsAll, bool WritesAll)> All =>
        from text in (string[])[AtMostLogarithmic, ReadingAll, WritingAll]
        from command in text.Split([';', '\n'], StringSplitOptions.TrimEntries)
        select (command, text != AtMostLogarithmic, text == WritingAll);

    public static TestKeys KeysOf(int size)
    {
        var keys = new TestKeys();
        Fill("HSET hash", i => $"m{i} {i}");
        Fill($"HSETEX timed EX 100 FIELDS {size}", i => $"m{i} {i}");
        Fill("SADD set", i => $"m{i}");
        Fill("ZADD zset", i => $"{i} m{i}");
        Fill("ZADD words", i => $"0 m{i}");
        Fill("GEOADD places", i => $"{i}e-2 0 m{i}");
        Fill("RPUSH list", i => $"m{i}");
        Fill("PFADD log", i => $"a{i} b{i} c{i} d{i} e{i}");
        for (int i = 0; i < size; i++) keys.Run($"XADD stream {i}-1 f v");
        string[] others =
        [
            $"SET text {new string('x', 200 * size)} EX 100", "SET number 1", "SADD few m1 m2", "XGROUP CREATE stream idle 0",
            "XGROUP CREATE stream busy 0", "XREADGROUP GROUP busy c STREAMS stream >",
        ];
        foreach (string command in others) keys.Run(command);
        return keys;

        void Fill(string command, Func<int, string> words) =>
            keys.Run($"{command} {string.Join(' ', Enumerable.Range(0, size).Select(words))}");
    }
}
