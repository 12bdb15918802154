using System.Security.Cryptography;
using System.Text;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Writes and reads of each data type: in 10,000 small collections, and in a large one.</summary>
internal static class TypesPart
{
    private const string Script = "return redis.call('hset', KEYS[1], ARGV[1], ARGV[2])";

    /// <summary>A member of a document has 50 bytes.</summary>
    private const int SmallMembers = 20, LargeMembers = 20_000;

    private static readonly string Digest = Convert.ToHexStringLower(SHA1.HashData(Encoding.ASCII.GetBytes(Script)));

    /// <summary>The command that adds element # to each large collection.</summary>
    private static readonly Work[] Fills =
    [
        new("hash", "HSET hash # value", Expected.Integer), new("list", "LPUSH list #", Expected.Integer),
        new("set", "SADD set #", Expected.Integer), new("sorted", "ZADD sorted # #", Expected.Integer),
        new("stream", "XADD stream * field #", Expected.Text),
    ];

    /// <summary>One member of many small documents, and any member of a large one.</summary>
    private static readonly Work[] JsonRows =
    [
        new("JSON.GET 1 kB", "JSON.GET json:# $.m000000000010.text", Expected.Text) { Keys = 10_000 },
        new("JSON.SET 1 kB", "JSON.SET json:# $.m000000000010.text \"?\"", Expected.Ok) { Keys = 10_000 },
        new("JSON.GET 1 MB", "JSON.GET json $.m#.text", Expected.Text) { Keys = LargeMembers },
        new("JSON.SET 1 MB", "JSON.SET json $.m#.text \"?\"", Expected.Ok) { Keys = LargeMembers },
    ];

    public static void Run(Session session, Contender[] contenders, Results results)
    {
        int elements = session.Options.Megabytes * 1000;
        Work[] rows =
        [
            Small("HSET hash:# field ?"), Large("HSET hash # ?"), Large("HGET hash #", Expected.Text),
            Small("LPUSH list:# value"), Large("LPUSH list value"), Large("LRANGE list 0 9", Expected.List),
            Small("SADD set:# ?"), Large("SADD set new#"), Large("SISMEMBER set #"),
            Small("ZADD sorted:# ? member"), Large("ZADD sorted ? #"), Large("ZSCORE sorted #", Expected.Text),
            Small("XADD stream:# * field value", Expected.Text), Large("XADD stream * field value", Expected.Text),
            Small($"EVALSHA {Digest} 1 hash:# field ?"), Large($"EVALSHA {Digest} 1 hash # ?"),
            .. Launcher.JsonModule is null ? [] : JsonRows,
        ];
        var works = session.Selected([.. rows.SelectMany(work => (Work[])[work, work.Pipelined()])]);
        if (works is []) return;
        foreach (var fill in Fills.Where(fill => works.Any(work => work.Command.Split(' ').Contains(fill.Name))))
            session.Fill(contenders, fill with { Keys = elements });
        bool hasJson = works.Any(work => work.Command.StartsWith("JSON", StringComparison.Ordinal));
        if (hasJson) session.Fill(contenders, new("json", $"JSON.SET json:# $ {DocumentOf(SmallMembers)}", Expected.Ok) { Keys = 10_000 });
        foreach (var (name, server) in contenders)
        {
            if (server?.Target is not { } target) continue;
            session.Try(name, server, () => Resp.Call(target, target.Addresses[0], "SCRIPT", "LOAD", Script));
            if (hasJson)
                session.Try(name, server, () => Resp.Call(target, target.Addresses[0], "JSON.SET", "json", "$", DocumentOf(LargeMembers)));
        }

        results.Types = session.Rounds(contenders, works);

        static Work Small(string command, Expected expected = Expected.Integer) =>
            new($"{command.Split(' ')[0]} small", command, expected) { Keys = 10_000 };

        Work Large(string command, Expected expected = Expected.Integer) =>
            new($"{command.Split(' ')[0]} large", command, expected) { Keys = elements };
    }

    private static string DocumentOf(int members) =>
        "{" + string.Join(',', Enumerable.Range(0, members).Select(i => $$"""
            "m{{i:D12}}":{"count":1,"text":"twelve-bytes"}
            """)) + "}";
}
