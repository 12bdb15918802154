using System.Text.RegularExpressions;
using Cluster.Scenarios.Clients;
using Xunit;

namespace Cluster.Twins.Redis;

/// <summary>Redis 8's options for queues on two streams, in one of the last databases. Halfway, a feed is switched on.</summary>
internal static class StreamsProgram
{
    private const int Pipelines = 80;

    /// <summary>No entry of the run has been idle for so long, unless it is released or XCLAIM has given it a time.</summary>
    private const string Long = "1000000000";

    /// <summary>Until a group is read with CLAIM, the deliveries of one millisecond have no order but that of their IDs.</summary>
    private const string NewGroup = "redis.call('xgroup','destroy',KEYS[1],ARGV[1]);redis.call('xgroup','create',KEYS[1],ARGV[1],'$');"
        + "return(redis.call('xreadgroup','group',ARGV[1],'c0','claim',0,'streams',KEYS[1],'>'))";

    private const string Reload = "return(redis.call('restore',KEYS[2],0,redis.call('dump',KEYS[1]),'replace'))";

    private const string Templates = $"""
        XADD x0|x1 [MAXLEN,$N] $* $m $v  ;  XADD x0|x1 [NOMKSTREAM] IDMP $p $m [ACKED|DELREF] [MAXLEN,$N] $*|$*|$*|1-1 f $v
        XADD x0|x1 IDMPAUTO $p $* (,f|g,$n)  ;  XADD x0|x1 IDMP $p $v $* f v  ;  XADD x0|x1 IDMPAUTO $v [IDMP,p,a] $* f,1,g,2|g,2,f,1
        XCFGSET x0|x1|none [IDMP-DURATION,99|IDMP-DURATION,0] [IDMP-MAXSIZE,3|IDMP-MAXSIZE,50|IDMP-MAXSIZE,x]
        XIDMPRECORD x0|x1|none|text once $e $e|x  ;  XINFO STREAM x0|x1|copy [FULL|FULL,COUNT,0]  ;  XINFO CONSUMERS x0|x1 $g
        XREADGROUP GROUP $g $c [COUNT,$i] [NOACK] CLAIM 0|{Long}|{Long}|x STREAMS x0,>|x1,>|x0,x1,>,>|x0,0
        XREADGROUP GROUP $g $c COUNT 3 CLAIM 0|{Long} STREAMS x0|x1 >  ;  XREADGROUP GROUP $g $c CLAIM {Long} STREAMS copy >
        XREADGROUP GROUP $g $c [COUNT,$i] STREAMS x0|x1 >|0|$e  ;  XACK x0|x1 $g (,$e)  ;  XDEL x0|x1 $e
        XNACK x0|x1 $g SILENT|FAIL|FATAL IDS 3 $e $e $e [RETRYCOUNT,$i] [FORCE]  ;  XNACK x0|x1 $g SILENT|FAIL [FORCE] IDS 2 $e $e
        XNACK x0|none|text $g FAIL|x IDS 1|2|0 $e|x  ;  XPENDING x0|x1 $g  ;  XPENDING x0|x1 $g [IDLE,{Long}] - + 1000 [$c]
        XCLAIM x0|x1 $g $c 0|{Long} (,$e) [TIME,1000|TIME,2000] [FORCE] [JUSTID]  ;  XAUTOCLAIM x0|x1 $g $c 0|{Long} 0|$e COUNT 2
        XDELEX x0|x1 [DELREF|ACKED] IDS 1 $e  ;  XACKDEL x0|x1 $g [DELREF|ACKED] IDS 1 $e  ;  XTRIM x0|x1 MAXLEN $N [DELREF|ACKED]
        XGROUP DELCONSUMER x0|x1 $g $c|other|other|other  ;  XGROUP SETID x0|x1 $g $e|$  ;  EVAL {Reload} 2 x0|x1 copy
        EVAL {NewGroup} 1 x0|x1 $g|g2|g2|g2|g2|g2|g2|g2  ;  COPY x0 copy|copy|copy|copy|copy|x1 REPLACE
        """;

    /// <summary>Times differ, and so does the layout in memory. docs/redis/commands.md has the other differences.</summary>
    private static readonly (string Pattern, string Replacement)[] Masks =
    [
        (@":1\d{12}\b", ":long"),
        (@"\|:\d{1,7}(?=\|:\d+(\||$))", "|:short"),
        (@"\|(idle|inactive)\|:\d+", "|$1"),
        (@"\|(radix-tree-keys|radix-tree-nodes|entries-read|lag)\|[^|]*", ""),
        (@"\|\$12\|nacked-count\|:0", ""),
        (@"[*%]\d+(?=\|\$4\|name\|)", ""),
    ];

    public static string Peer => $"{Environment.GetEnvironmentVariable("CLUSTER_REDIS_RELEASES")}/redis-8.8/bin/redis-server";

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var generator = new TypeCommandGenerator(random, Templates);
        using var clients = new Clients(run);
        await using var feed = new Feed(run);
        string database = $"{Servers.Databases - 1 - (run.Seed % 3)}";
        foreach (var client in clients.Peer.Concat(clients.Here)) Assert.Equal("+OK", client.Call("SELECT", database));
        for (int sent = 0; sent < Pipelines; sent++)
        {
            if (sent == Pipelines / 2) await feed.SwitchOnAsync();
            string[][] pipeline = sent == 0 ? Start() : [.. Enumerable.Range(0, random.Next(1, 60)).Select(_ => generator.Next())];
            foreach (var (command, peer, here) in clients.Send(random.Next(2), pipeline))
            {
                string expected = Masked(command, peer), actual = Masked(command, here);
                bool agrees = run.Compare($"{feed}: {Clients.Show(command)}", expected, actual);
                if (!agrees && (expected[0] != '-' || actual[0] != '-')) return;
            }
        }
    }

    private static string[][] Start() =>
    [
        ["SET", "text", "v"], ["XADD", "x0", TypeCommandGenerator.FutureMillis, "f", "v"], ["XADD", "x0", "IDMP", "p", "a", "*", "f", "v"],
        ["EVAL", NewGroup, "1", "x0", "g0"], ["EVAL", NewGroup, "1", "x0", "g1"], ["COPY", "x0", "x1"],
    ];

    private static string Masked(string[] command, string reply) => command[0] is "XREADGROUP" or "XPENDING" or "XINFO"
        ? Masks.Aggregate(reply, (text, mask) => Regex.Replace(text, mask.Pattern, mask.Replacement))
        : reply;
}
