namespace Cluster.Commands.Tests;

/// <summary>Commands and options since Redis 7.2. The replies are those of Valkey 9.1 or, for its own commands, of Redis 8.8.</summary>
public sealed class NewerCommandTests
{
    private readonly TestKeys _keys = new();

    public NewerCommandTests()
    {
        // Group a has read 1 to 4 and acknowledged 1 and 3. Group b has read everything, and 4 is pending there.
        Run("SET s hello; GEOADD g 1 1 in 3 3 notch 9 9 far; XADD x 1 f v; XADD x 2 f v; XADD x 3 f v; XADD x 4 f v; XADD x 5 f v");
        Run("XGROUP CREATE x a 0; XREADGROUP GROUP a c COUNT 4 STREAMS x >; XACK x a 1 3");
        Run("XGROUP CREATE x b 0; XREADGROUP GROUP b c STREAMS x >; XACK x b 1 2 3 5");
    }

    [Theory]
    [InlineData("SET s new IFEQ other; SET s new IFEQ hello GET; GET s", "$-1; $5 hello; $3 new")]
    [InlineData("SET none 1 IFEQ 1; SET none 1 IFNE 1; SET none 2 IFNE 1", "$-1; +OK; $-1")]
    [InlineData("SET s 1 IFEQ hello NX; SET s 1 IFDEQ ab", "-ERR syntax error; -ERR must be exactly 16 hexadecimal characters")]
    [InlineData("DIGEST s; DELEX s IFDNE 9555e8555c62dcfd; SET s 1 IFDEQ 9555E8555C62DCFD", "$16 9555e8555c62dcfd; :0; +OK")]
    [InlineData("DELIFEQ s other; DELIFEQ s hello; DELEX s IFNE 1; DELEX x", ":0; :1; :0; :1")]
    [InlineData("MSETEX 2 s 1 t 2 NX; EXISTS t; MSETEX 2 s 1 t 2 EX 9; MSETEX 1 t 3 XX KEEPTTL; TTL t", ":0; :0; :1; :1; :9")]
    [InlineData("MSETEX 2 s 1 t; MSETEX 1 s 1 GET", "-ERR syntax error; -ERR syntax error")]
    [InlineData("ZSCAN g 0 NOSCORES MATCH f*", "*2 $1 0 *1 $3 far")]
    [InlineData("GEOSEARCH g BYPOLYGON 4 0 0 6 0 2 2 0 6", "*1 $2 in")]
    [InlineData("XDEL x 5; XREAD STREAMS x none + +", ":1; *1 *2 $1 x *1 *2 $3 4-0 *2 $1 f $1 v")]
    [InlineData("XDELEX x ACKED IDS 4 1 1 2 5", "*4 :1 :-1 :2 :2")]
    [InlineData("XDELEX x IDS 1 2; XDELEX x DELREF IDS 1 4; XACK x a 2 4", "*1 :1; *1 :1; :1")]
    [InlineData("XACKDEL x a ACKED IDS 3 1 2 4; XACKDEL x b ACKED IDS 1 4; XLEN x", "*3 :-1 :1 :2; *1 :1; :3")]
    [InlineData("XTRIM x MAXLEN 0 ACKED; XDEL x 2 4 5", ":2; :3")]
    [InlineData("XADD x DELREF MINID 3 6 f v; XACK x a 2; XACK x a 4", "$3 6-0; :0; :1")]
    [InlineData("BITCOUNT s 3", ":10")]
    [InlineData("EVAL return{redis.call('xread','BLOCK',0,'STREAMS','x','$'),redis.call('waitaof',0,1,0)} 0", "*2 $-1 *2 :0 :0")]
    [InlineData("EVAL return{server==redis,os.clock()>0} 0", "*2 :1 :1")]
    public void Commands_get_these_replies(string commands, string replies) => Assert.Equal(replies, Run(commands));

    private string Run(string commands) => string.Join("; ", commands.Split("; ").Select(command => _keys.Run(command)));
}
