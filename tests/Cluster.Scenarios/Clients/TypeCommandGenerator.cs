namespace Cluster.Scenarios.Clients;

/// <summary>
/// Random commands on all data types, valid and invalid. No reply depends on the clock or on chance. Some commands add hundreds of
/// elements, so collections grow into pages and shrink again.
/// </summary>
/// <param name="templates">In place of those for all types.</param>
internal sealed class TypeCommandGenerator(Random random, string? templates = null)
{
    // `a|b` is one of them, `[…]` is optional, `(…)` is repeated a few times and `<…>` many times. A comma joins words.
    // `$` begins a random word, see Word.
    private const string Templates = """
        HSET|HMSET $h (,$m,$v)  ;  HSET $h <$m,$v>  ;  HSETNX $h $m $v  ;  HGET|HEXISTS|HSTRLEN $h $m  ;  HMGET|HDEL $h (,$m)
        HDEL $h <$m>  ;  LCS $b $b [LEN|IDX]
        HLEN|HGETALL|HKEYS|HVALS $h  ;  HINCRBY $h $m $i|$i|9223372036854775807  ;  HINCRBYFLOAT $h $m $f  ;  HRANDFIELD $h 100000|0
        HEXPIREAT $h $T [NX|XX|GT|LT] FIELDS 2 $m $m  ;  HEXPIRETIME|HPEXPIRETIME|HPERSIST|HGETDEL $h FIELDS 2 $m $m
        HSETEX $h [NX|XX] [FNX|FXX] EXAT,$T|KEEPTTL FIELDS 2 $m $v $m $v  ;  HGETEX $h [EXAT,$T|PERSIST] FIELDS 2 $m $m
        SET $b $v IFEQ $v [GET]  ;  DELIFEQ $b $v  ;  MSETEX 2 $b $v $b $v [NX|XX] [EXAT,8000000000|KEEPTTL]
        LPUSH|RPUSH|LPUSHX|RPUSHX $l (,$v)  ;  LPUSH|RPUSH $l <$v>  ;  LPOP|RPOP $l [$i]  ;  LLEN $l  ;  LINDEX $l $i  ;  LSET $l $i $v
        LRANGE $l $i $i  ;  LTRIM $l $i $i  ;  LREM $l $i $v  ;  LINSERT $l BEFORE|AFTER $v $v  ;  RPOPLPUSH $l $l
        LPOS $l $v [RANK,$i] [COUNT,$i] [MAXLEN,$i]  ;  LMOVE $l $l LEFT|RIGHT LEFT|RIGHT  ;  LMPOP 2 $l $l LEFT|RIGHT [COUNT,$i]
        SADD|SREM|SMISMEMBER $s (,$m)  ;  SADD|SREM $s <$m>  ;  SCARD|SMEMBERS $s  ;  SISMEMBER $s $m  ;  SMOVE $s $s $m
        SINTER|SUNION|SDIFF $s (,$s)  ;  SINTERSTORE|SUNIONSTORE|SDIFFSTORE $s (,$s)  ;  SINTERCARD 2 $s $s [LIMIT,$i]
        SPOP|SRANDMEMBER $s 100000|0
        ZADD $z [NX|XX] [GT|LT] [CH] (,$f,$m)  ;  ZADD $z [NX|XX|GT] INCR $f $m  ;  ZADD $z <$n,$m>  ;  ZINCRBY $z $f $m  ;  ZCARD $z
        ZREM|ZMSCORE $z (,$m)  ;  ZSCORE $z $m  ;  ZRANK|ZREVRANK $z $m [WITHSCORE]  ;  ZCOUNT|ZREMRANGEBYSCORE $z $r $r
        ZRANGE $z $i $i [REV] [WITHSCORES]  ;  ZREVRANGE $z $i $i [WITHSCORES]  ;  ZRANGE $z $r $r BYSCORE [REV] [LIMIT,$i,$i] [WITHSCORES]
        ZRANGEBYSCORE|ZREVRANGEBYSCORE $z $r $r [WITHSCORES] [LIMIT,$i,$i]  ;  ZREMRANGEBYRANK $z $i $i  ;  ZRANGESTORE $z $z $i $i [REV]
        ZPOPMIN|ZPOPMAX $z [$i]  ;  ZMPOP 2 $z $z MIN|MAX [COUNT,$i]  ;  ZINTERCARD 2 $z $z|$s [LIMIT,$i]  ;  ZDIFF 2 $z $z|$s [WITHSCORES]
        ZUNION|ZINTER 2 $z $z|$s [WEIGHTS,$n,$n] [AGGREGATE,SUM|AGGREGATE,MIN|AGGREGATE,MAX] [WITHSCORES]  ;  ZDIFFSTORE $z 2 $z $z
        ZUNIONSTORE|ZINTERSTORE $z 2 $z $z|$s [WEIGHTS,$n,$n] [AGGREGATE,MIN|AGGREGATE,MAX]
        ZADD lex <0,$m>  ;  ZLEXCOUNT|ZREMRANGEBYLEX lex $L $L  ;  ZRANGEBYLEX|ZREVRANGEBYLEX lex $L $L [LIMIT,$i,$i]
        XADD $x [NOMKSTREAM] [MAXLEN,$N|MINID,$d] $D (,$m,$v)  ;  XADD $x $D $m $v  ;  XADD $x $D f $v  ;  XLEN $x  ;  XDEL $x (,$d)
        XRANGE $x -|$d|($d +|$d [COUNT,$i]  ;  XREVRANGE $x +|$d -|$d [COUNT,$i]  ;  XTRIM $x MAXLEN,$N|MINID,$d  ;  XSETID $x $D
        XREAD [COUNT,$i] STREAMS $x $x $d $d|0  ;  XGROUP CREATE $x $g 0|$d|$ [MKSTREAM]  ;  XGROUP SETID $x $g 0|$d|$ [ENTRIESREAD,$n]
        XGROUP DESTROY,$x,$g|CREATECONSUMER,$x,$g,$c|DELCONSUMER,$x,$g,$c  ;  XACK $x $g (,$d)  ;  XPENDING $x $g  ;  XINFO GROUPS $x
        XREADGROUP GROUP $g $c [COUNT,$i] [NOACK] STREAMS $x >|>|0|$d  ;  XAUTOCLAIM $x $g $c 0 0|$d [COUNT,$i] [JUSTID]
        XCLAIM $x $g $c 0 (,$d) [FORCE] [JUSTID] [RETRYCOUNT,$n]
        SETBIT $b $N 0|1  ;  GETBIT $b $i  ;  BITCOUNT $b [$i,$i|$i,$i,BIT|$i,$i,BYTE]  ;  BITPOS $b 0|1 [$i|$i,$i|$i,$i,BIT]
        BITOP AND|OR|XOR $b (,$b)  ;  BITOP NOT $b $b  ;  BITFIELD_RO $b (,GET,$t,$o)  ;  SET $b $v  ;  GET|STRLEN $b
        BITFIELD $b (,GET,$t,$o|SET,$t,$o,$i|INCRBY,$t,$o,$i|OVERFLOW,SAT|OVERFLOW,FAIL)  ;  INCRBYFLOAT $b $f  ;  MSETNX (,$b,$v)
        APPEND $b $v  ;  SETRANGE $b $N $v  ;  GETRANGE $b $N $N
        PFADD $p (,$m)  ;  PFADD $p <$m>  ;  PFCOUNT (,$p)  ;  PFMERGE $p (,$p)
        GEOADD $G [NX|XX] [CH] (,$P,$m)  ;  GEOPOS|GEOHASH $G (,$m)  ;  GEODIST $G $m $m [km|mi]
        GEOSEARCH $G FROMLONLAT,$P|FROMMEMBER,$m BYRADIUS,$N,km|BYBOX,$N,$N,km ASC|DESC [COUNT,$n] [WITHDIST] [WITHHASH]
        TYPE|PERSIST|EXPIRETIME $k  ;  EXISTS|MGET (,$k)  ;  DEL $k  ;  RENAME|RENAMENX $k $k  ;  COPY $k $k [REPLACE]  ;  DBSIZE
        KEYS *|l?  ;  EXPIREAT $k $T  ;  SORT $l|$s|$z [ALPHA|ALPHA,STORE,$l] [DESC] [LIMIT,$i,$i]
        EVAL return{redis.call('type',KEYS[1]),redis.pcall('llen',KEYS[1])} 1 $k
        EVAL return{redis.pcall('zadd',KEYS[1],ARGV[1],ARGV[2]),redis.pcall('zscore',KEYS[1],ARGV[2])} 1 $z $f $m
        """;

    /// <summary>A stream whose last ID has this time gives the same IDs on every server, and its idempotent IDs never expire.</summary>
    public const string FutureMillis = "9999999999999";

    private static readonly string[] Keys = ["h0", "h1", "l0", "l1", "s0", "s1", "s2", "z0", "z1", "x0", "x1", "b0", "b1"];
    private static readonly string[] NoNumbers = ["", "x", " 1", "1 ", "01", "1.5.", "9223372036854775808"];

    private readonly string[][] _commands =
        [.. (templates ?? Templates).Replace("\n", "  ;  ").Split("  ;  ").Select(template => template.Trim().Split(' '))];

    private long _lastId;
    private int _generatedIds;

    public string[] Next()
    {
        string[] template = _commands[random.Next(_commands.Length)];
        string[] command = [.. template.SelectMany((token, i) => template[0] == "EVAL" && i == 1 ? [token] : Expand(token))];
        return random.Next(60) switch
        {
            // Without its count, such a command would choose by chance.
            0 when command.Length > 1 && command[^1] is not ("100000" or "0") => command[..^1],
            1 when command[0] != "XADD" => [.. command, "x"],
            _ => command,
        };
    }

    private IEnumerable<string> Expand(string token) => token switch
    {
        ['[', .. var inner, ']'] => random.Next(3) == 0 ? Expand(inner) : [],
        ['(', ',', .. var inner, ')'] => Repeat(inner, random.Next(1, 4)),
        ['<', .. var inner, '>'] => Repeat(inner, random.Next(1, random.Next(8) == 0 ? 400 : 30)),
        _ => Pick(token.Split('|')).Split(',').SelectMany(word => word == "$P" ? Position() : [Word(word)]),
    };

    private string[] Repeat(string token, int times) => [.. Enumerable.Range(0, times).SelectMany(_ => Expand(token))];

    private string[] Position() => [$"{random.Next(-5_000_000, 5_000_000) / 1e6}", $"{random.Next(45_000_000, 55_000_000) / 1e6}"];

    private string Word(string word) => word switch
    {
        "$h" or "$l" or "$s" or "$z" or "$x" or "$b" => random.Next(30) == 0 ? Pick(Keys) : $"{word[1]}{random.Next(word == "$s" ? 3 : 2)}",
        "$k" => Pick(Keys),
        "$p" or "$G" or "$g" or "$c" => $"{word[1]}{random.Next(2)}",
        "$m" => random.Next(4) switch { 0 => $"{random.Next(40)}", 1 => $"m{random.Next(2000)}", _ => $"m{random.Next(12)}" },
        "$v" => random.Next(12) switch { 0 => "", 1 => new('v', random.Next(150, 700)), < 8 => $"{random.Next(9)}", _ => Word("$m") },
        "$n" => $"{random.Next(-3, 60)}",
        "$N" => $"{random.Next(500)}",
        "$i" => random.Next(20) switch { 0 => Pick(NoNumbers), 1 => Pick("1000000", "-1000000"), < 6 => Word("$N"), _ => Small() },
        "$f" => random.Next(20) switch { 0 => Pick("inf", "-inf", "nan", "x", "", "1e30", "-0"), < 8 => $"{Small()}.25", _ => Small() },
        "$r" => random.Next(5) == 0 ? Pick("-inf", "+inf") : Pick("", "(") + Word("$n"),
        "$L" => random.Next(5) == 0 ? Pick("-", "+", "x") : Pick("[", "(") + Word("$m"),
        "$D" => random.Next(10) == 0 ? Word("$d") : Pick($"{++_lastId}-0", $"{++_lastId}", $"{_lastId}-*"),
        "$d" => $"{Math.Max(0, _lastId - random.Next(40))}{Pick("", "-0", "-0", "-1")}",
        "$*" => GeneratedId(),
        "$e" => $"{FutureMillis}-{random.Next(1 + _generatedIds / 3)}",
        "($d" => "(" + Word("$d"),
        "$T" => Pick("8000000000", "8000000001", "8000000002", "1"),
        "$t" => Pick("u1", "u8", "i5", "i16", "u63", "i64", "u64"),
        "$o" => Pick("", "#") + random.Next(40),
        _ => word,
    };

    private string GeneratedId()
    {
        _generatedIds++;
        return "*";
    }

    private string Small() => $"{random.Next(-6, 12)}";

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];
}
