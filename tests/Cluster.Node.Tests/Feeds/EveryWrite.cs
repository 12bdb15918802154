using Cluster.Scenarios.Import;
using Poll = Cluster.Scenarios.Harness.Poll;
using ReplyKind = Cluster.Scenarios.Harness.ReplyKind;
using RespClient = Cluster.Scenarios.Harness.RespClient;

namespace Cluster.Node.Tests.Feeds;

/// <summary>Each write command, on keys that outlive it, so that a wrong change shows at the end. @ is a round's hash tag.</summary>
internal static class EveryWrite
{
    /// <summary>In the year 2096.</summary>
    private const string Seconds = "4000000000", Millis = "4000000000123";

    private const string Script = "redis.call('rpush',KEYS[1],'job');redis.call('lpop',KEYS[1]);redis.call('sadd',KEYS[1],'kept')";

    /// <summary>They need a shard that has the databases 0, 4, 5 and 6.</summary>
    public static readonly string[] AcrossDatabases = Lines("""
        HSET @moved f v | EXPIRE @moved 90000 | MOVE @moved 4 | SET @text v | MOVE @text 4 | RPUSH @copied a b | COPY @copied @copied DB 5
        MULTI | SELECT 5 | SADD @before a | SWAPDB 5 6 | SADD @after b | SELECT 6 | SADD @before c | EXEC | SWAPDB 4 6
        """);

    /// <summary>Their effects are no keys. An import runs the first ones.</summary>
    public static readonly string[] OfImports = ["import.claim", "import.pin", "import.apply"];

    /// <summary>The partition is j. The test of journals knows their changes.</summary>
    public static readonly string[] OnJournals = Lines("""
        JOURNAL.APPEND j 0 cart 3 1 0 one 2 2 red blue two 3 0 three | JOURNAL.DELETE j cart 1 | JOURNAL.APPEND j 0 other 2 1 0 a 2 0 b
        JOURNAL.TRIM j other 1 | JOURNAL.SAVE j cart 3 7 1000 0 1 state | JOURNAL.DROP j cart 3 7 | JOURNAL.LEASE j name holder 1000
        JOURNAL.CLOSE a 1 j | JOURNAL.CLAIM k  m1 | JOURNAL.IMPORT k m1 old 5000 1 0 imported | JOURNAL.FORGET k none 1 m1
        JOURNAL.CLAIM k m1 d1 | JOURNAL.ERASE 0 k | JOURNAL.AMEND j OLDEST 2 other 5000 1 0 back
        JOURNAL.SAVENX j cart 3 8 1000 0 1 state 3
        """);

    /// <summary>Only Redis 8.8 can follow them. An entry that is named or released is deleted too.</summary>
    public static readonly string[] OnQueues = Lines("""
        XADD @q 9999999999999-0 f v | XCFGSET @q IDMP-MAXSIZE 3 | XADD @q IDMP p a * f v | XADD @q IDMP p b * f v | XADD @q IDMP p a * f v
        XADD @q IDMPAUTO r * f v g w | XADD @q IDMP p c * f v | XADD @q IDMP p d * f v | XIDMPRECORD @q s a 9999999999999-0
        XGROUP CREATE @q g 0 | XREADGROUP GROUP g ann STREAMS @q > | XNACK @q g FATAL IDS 1 9999999999999-4
        XNACK @q g SILENT IDS 3 9999999999999-5 9999999999999-3 9999999999999-1 | XDEL @q 9999999999999-3
        XREADGROUP GROUP g bob COUNT 1 CLAIM 9000000 STREAMS @q > | COPY @q @q2 | RENAME @q2 @q3 | RESTORE @q4 0 ^@q
        """);

    /// <summary>A server needs a module for them.</summary>
    public static readonly string[] OnJson = Lines($$"""
        JSON.SET @j $ {"n":1,"on":true,"text":"a","list":[1,2,3,4,5,6],"old":{"a":1},"gone":1,"also":2} | PEXPIREAT @j {{Millis}}
        JSON.SET @j .new [] NX | JSON.MERGE @j $ {"old":{"a":null,"b":2.5},"more":1} | JSON.DEL @j $.gone | JSON.FORGET @j also
        JSON.TOGGLE @j $.on | JSON.NUMINCRBY @j $.n 2 | JSON.NUMMULTBY @j .n 5 | JSON.NUMPOWBY @j $.n 2 | JSON.STRAPPEND @j $.text "b"
        JSON.ARRAPPEND @j $.list 7 8 | JSON.ARRINSERT @j $.list -2 {} | JSON.ARRPOP @j $.list 1 | JSON.ARRTRIM @j $.list 1 6
        JSON.SET @j $.list[1] "four" | COPY @j @j2 | JSON.CLEAR @j2 $.list | RENAME @j2 @j3
        JSON.MSET @j4 $ 1 @j5 . [1] | PEXPIREAT @j4 {{Millis}} | JSON.SET @j4 $ 2 | PEXPIREAT @j5 {{Millis}} | JSON.CLEAR @j5
        JSON.SET @j6 $ {} | JSON.DEL @j6 | JSON.SET @j7 $ [{{string.Join(',', Enumerable.Range(0, 9000))}}] | JSON.ARRTRIM @j7 $ 10 900
        JSON.ARRINSERT @j7 $ 5 "{{new string('x', 5000)}}" | JSON.STRAPPEND @j7 $[5] "y" | COPY @j7 @j8 | JSON.DEL @j8 $[3:400:2]
        JSON.SET @j9 $ {"s":"a","on":true,"list":[1,2,3],"all":[1]} | JSON.CLEAR @j9 s | JSON.CLEAR @j9 $.on | JSON.ARRTRIM @j9 list -2 1
        JSON.ARRTRIM @j9 $.all 0 -1 | JSON.MERGE @j9 $.new {"a":null,"b":1}
        JSON.SET @j10 $ [1] | PEXPIREAT @j10 {{Millis}} | JSON.ARRPOP @j10 | JSON.ARRAPPEND @j10 $ 2
        JSON.SET @j11 $ {"a":1} | PEXPIREAT @j11 {{Millis}} | JSON.MERGE @j11 $ {"a":null,"b":1}
        JSON.SET @j12 $ {"a":1} | PEXPIREAT @j12 {{Millis}} | JSON.DEL @j12 $.a | JSON.SET @j12 $ [1] NX
        JSON.SET @j13 $ [1.5,2.5,0] | JSON.NUMINCRBY @j13 $[0] 0.5 | JSON.NUMMULTBY @j13 [1] 2 | JSON.NUMMULTBY @j13 $[2] -1.5
        """);

    public static readonly string[] OnKeys = Lines($$"""
        SET @s1 v EX 90000 | SETNX @s2 v | SETEX @s3 90000 v | PSETEX @s4 90000000 v | MSET @s5 a @s6 b | MSETNX @s7 a @s8 b
        MSETEX 2 @s9 a @s10 b EX 90000 | GETSET @s1 w | GETEX @s2 PXAT {{Millis}} | GETEX @s3 PERSIST | GETDEL @s5
        DELIFEQ @s6 b | DELEX @s7
        INCR @n | INCRBY @n 5 | DECR @n | DECRBY @n 2 | INCRBYFLOAT @f 1.5 | APPEND @s8 more | SETRANGE @large 100000 x | APPEND @large y
        EXPIRE @large 90000 | RENAME @large @large2 | SETBIT @b1 9 1 | BITFIELD @b2 SET u8 0 255 | BITOP OR @b3 @b1 @b2
        SETRANGE @large3 90000 x | EXPIRE @large3 90000 | SETBIT @large3 999999 0 | PERSIST @large3
        COPY @large3 @large4 | APPEND @large4 z | RENAME @large4 @large5
        PFADD @p1 a b | PFADD @p2 c | PFMERGE @p3 @p1 @p2 | PFCOUNT @p3 | PFDEBUG TODENSE @p2 | SET @bin\xff \x00\xfe
        HSET @h a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8 i 9 \xff \xfe | HMSET @h j 10 | HSETNX @h k 11 | HDEL @h k | HEXPIRE @h 90000 FIELDS 2 a b
        HPEXPIRE @h 90000000 FIELDS 2 c d | HEXPIREAT @h {{Seconds}} FIELDS 1 e | HPEXPIREAT @h {{Millis}} FIELDS 1 f | HINCRBY @h a 5
        HINCRBYFLOAT @h e 0.5 | HSET @h b plain | HPERSIST @h FIELDS 1 c | HGETDEL @h FIELDS 1 g | HGETEX @h EX 90000 FIELDS 1 h
        HSETEX @h EX 90000 FIELDS 1 l 12 | HSETEX @h KEEPTTL FIELDS 1 l 13 | HPEXPIRE @h 30 FIELDS 1 i | HEXPIRE @h 0 FIELDS 1 j
        EXPIRE @h 95000 | COPY @h @h2 | RENAME @h2 @h3 | PERSIST @h3 | HSETEX @h4 PX 30 FIELDS 1 only 1
        HSET @h5 a 1 | EXPIRE @h5 90000 | HSETEX @h5 PXAT 1 FIELDS 1 a 2 | HSET @h5 b 1
        RPUSH @l a b c d e f g h i j k l m c c | LPUSH @l z y | LPUSHX @l x | RPUSHX @l n | LPOP @l | RPOP @l | LPOP @l 2 | LSET @l 1 B
        LINSERT @l BEFORE e new | LINSERT @l AFTER a next | LREM @l -2 c | LREM @l 1 f | LMOVE @l @l2 LEFT RIGHT | RPOPLPUSH @l @l2
        LMPOP 1 @l LEFT | BLPOP @l 1 | BRPOP @l 1 | BLMPOP 1 1 @l RIGHT | BLMOVE @l @l2 LEFT LEFT 1 | BRPOPLPUSH @l @l2 1 | LTRIM @l 1 -2
        RPUSH @l3 only | PEXPIREAT @l3 {{Millis}} | LMOVE @l3 @l3 LEFT RIGHT | SORT @l2 ALPHA STORE @l4 | RENAMENX @l4 @l5
        SADD @t a b c d e f | SREM @t a | SPOP @t | SADD @t2 c d z | SMOVE @t2 @t z | SUNIONSTORE @t3 @t @t2 | SINTERSTORE @t4 @t @t3
        SET @t5 replaced EX 90000 | SDIFFSTORE @t5 @t3 @t2 | EXPIREAT @t2 {{Seconds}} | SADD @t6 a | SET @t6 text
        ZADD @z 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i 10 j 11 k 12 l 13 m 14 n 15 o inf p | ZINCRBY @z 0.1 h | ZREM @z b | ZPOPMIN @z
        BZPOPMIN @z 1 | ZADD @z 99 q +inf r | ZPOPMAX @z | ZADD @z2 -inf x 1e-9 y 5 e | ZMPOP 1 @z MIN | BZMPOP 1 1 @z MIN
        ZADD @z3 0 a 0 b 0 c 0 d | BZPOPMAX @z3 1 | ZREMRANGEBYLEX @z3 [b [b | ZREMRANGEBYRANK @z 1 1 | ZREMRANGEBYSCORE @z 10 11
        ZUNIONSTORE @z4 2 @z @z2 | ZINTERSTORE @z5 2 @z4 @z2 | ZDIFFSTORE @z6 2 @z4 @z2 | ZRANGESTORE @z7 @z 0 2
        GEOADD @g 13.36 38.11 a 15.08 37.5 b | GEOSEARCHSTORE @g2 @g FROMMEMBER a BYRADIUS 500 km
        GEORADIUS @g 15 37 500 km STOREDIST @g3 | GEORADIUSBYMEMBER @g a 1 km STORE @g4
        XADD @x 1 f a | XADD @x 2 f b | XADD @x 3 f c | XADD @x 4 f d | XADD @x 5 f e | XADD @x 6 f f | XADD @x 7 f g | XADD @x * f h g i
        XGROUP CREATE @x g 0 | XREADGROUP GROUP g ann COUNT 5 STREAMS @x > | XREADGROUP GROUP g bob COUNT 2 STREAMS @x > | XACK @x g 2
        XREADGROUP GROUP g ann COUNT 1 STREAMS @x 0 | XCLAIM @x g bob 0 3 | XAUTOCLAIM @x g cat 0 4 COUNT 1 | XDEL @x 5
        XDELEX @x DELREF IDS 1 6 | XACKDEL @x g IDS 1 7 | XTRIM @x MINID 2 | XGROUP CREATE @x g2 $ | XGROUP SETID @x g2 3 ENTRIESREAD 3
        XREADGROUP GROUP g2 dan NOACK COUNT 1 STREAMS @x > | XGROUP CREATECONSUMER @x g2 eve | XGROUP CREATE @x g3 0 | XGROUP DESTROY @x g3
        XREADGROUP GROUP g2 fay STREAMS @x > | XGROUP DELCONSUMER @x g2 fay | XSETID @x 9999999999999-5 ENTRIESADDED 20 | COPY @x @x2
        XGROUP CREATE @x3 g $ MKSTREAM | XGROUP DESTROY @x3 g | XADD @x4 MAXLEN 0 5-5 f v
        XADD @x5 1 f a | XADD @x5 2 f b | XADD @x5 3 f c | XGROUP CREATE @x5 g 0 | XREADGROUP GROUP g ann STREAMS @x5 >
        XTRIM @x5 MAXLEN 1 DELREF
        SADD @d1 a | DEL @d1 | HSET @d2 a 1 | UNLINK @d2 | SET @d3 v PX 30 | RPUSH @d4 a | PEXPIRE @d4 30 | RPUSH @d5 old | PEXPIRE @d5 1
        EVAL {{Script}} 1 @e1 | SCRIPT LOAD {{Script}} | EVALSHA {{Sha1(Script)}} 1 @e2 | RPUSH @d5 new
        FUNCTION LOAD REPLACE #!lua\tname=lib_%\nredis.register_function('add_%',function(k)\treturn\tredis.call('hincrby',k[1],'n',1)\tend)
        FCALL add_% 1 @e3 | FUNCTION LOAD REPLACE #!lua\tname=gone\nredis.register_function('gone',function()\tend) | FUNCTION DELETE gone
        MULTI | SET @m text | DEL @m | RPUSH @m a | RENAME @m @m2 | SET @m again | RPUSH @m2 b | EXEC
        EVAL for\ti=1,9000\tdo\tredis.call('zadd',KEYS[1],i,'m'..i);redis.call('rpush',KEYS[2],i)\tend 2 @bigz @bigl
        ZREMRANGEBYRANK @bigz 20 8950 | LTRIM @bigl 8950 -1 | ZADD @bigz 5 m500
        RESTORE @r1 90000000 ^@x | RESTORE-ASKING @r2 0 ^@h | RESTORE @r3 0 ^@z | RESTORE @r3 0 ^@l REPLACE
        """);

    /// <summary>Returns the errors. An argument ^KEY stands for the DUMP of that key.</summary>
    public static async Task<List<string>> RunAsync(int port, int database, string round, IEnumerable<string> commands)
    {
        using var client = RespClient.Connect("127.0.0.1", port, Poll.Patience);
        List<string> errors = [];
        foreach (string command in commands.Prepend($"SELECT {database}"))
        {
            string[] words = Contents.WordsOf(command.Replace("@", $"{{{round}}}").Replace("%", round));
            for (int i = 0; i < words.Length; i++)
                if (words[i] is ['^', .. var key]) words[i] = (await client.CallAsync("DUMP", key)).Text;
            if (await client.CallAsync(words) is { Kind: ReplyKind.Error } error) errors.Add($"{command}: {error}");
        }

        return errors;
    }

    private static string Sha1(string text) =>
        Convert.ToHexStringLower(System.Security.Cryptography.SHA1.HashData(System.Text.Encoding.ASCII.GetBytes(text)));

    private static string[] Lines(string text) =>
        [.. text.Split(['|', '\n'], StringSplitOptions.TrimEntries).Select(System.Text.RegularExpressions.Regex.Unescape)];
}
