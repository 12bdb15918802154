using System.Text.RegularExpressions;
using Cluster.Scenarios.Clients;

namespace Cluster.Twins.Redis;

/// <summary>Pipelines on all data types from two clients. Halfway, a feed is switched on.</summary>
internal static class TypesProgram
{
    private const int Pipelines = 120;

    /// <summary>A field and its value, each after its length. Sorted apart, values could change their fields.</summary>
    private const int PartsPerField = 4;

    /// <summary>Commands whose replies have no defined order.</summary>
    private static readonly string[] Unordered =
        ["HGETALL", "HKEYS", "HVALS", "HRANDFIELD", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER", "KEYS"];

    /// <summary>Valkey has reworded two errors; ours are those of Redis 7.2. A score of -0 reads as 0 here.</summary>
    private static readonly (string Valkey, string Redis)[] Rewordings =
    [
        (@"\$2\|-0(?=\||$)", "$$1|0"),
        (@",-0(?=\||$)", ",0"),
        (@"ERR member \S* does not exist", "ERR could not decode requested zset member"),
        ("ERR Command arguments must", "ERR Lua redis lib command arguments must"),
    ];

    public static string? OtherPeer => Environment.GetEnvironmentVariable("CLUSTER_PEER");

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var generator = new TypeCommandGenerator(random);
        using var clients = new Clients(run);
        await using var feed = new Feed(run);
        for (int sent = 0; sent < Pipelines; sent++)
        {
            if (sent == Pipelines / 2) await feed.SwitchOnAsync();
            string[][] pipeline = [.. Enumerable.Range(0, random.Next(1, 60)).Select(_ => generator.Next())];
            foreach (var (command, peer, here) in clients.Send(random.Next(2), pipeline))
            {
                string expected = Normal(command, peer), actual = Normal(command, here);
                bool isExcused = expected != actual && OtherPeer is null && HasChangedInValkey(command, expected, actual);
                bool agrees = run.Compare($"{feed}: {Clients.Show(command)}", expected, actual, isExcused: isExcused);
                if (!agrees && (expected[0] != '-' || actual[0] != '-')) return;
            }
        }
    }

    /// <summary>Reads that Valkey 9 answers otherwise than Redis 7.2. A run beside Redis 7.2 compares them too.</summary>
    private static bool HasChangedInValkey(string[] command, string expected, string actual) => command[0] switch
    {
        // It checks the arguments before the key, and accepts a range without an end.
        "BITCOUNT" or "BITPOS" => expected[0] == '-' || actual[0] == '-',
        // A negative offset need not give an empty range.
        "ZRANGE" or "ZRANGEBYSCORE" or "ZREVRANGEBYSCORE" or "ZRANGEBYLEX" or "ZREVRANGEBYLEX" =>
            actual == "*0" && command.SkipWhile(word => word != "LIMIT").Skip(1).FirstOrDefault() is ['-', ..],
        // It does not take an empty element for 0.
        "SORT" => expected.StartsWith("-ERR One or more scores", StringComparison.Ordinal) && !command.Contains("STORE"),
        // It estimates a group's position after deletions in another way.
        "XINFO" => WithoutEstimates(expected) == WithoutEstimates(actual),
        _ => false,
    };

    private static string WithoutEstimates(string groups) => Regex.Replace(groups, @"\|(entries-read|lag)\|[^|]*", "");

    private static string Sorted(string[] parts, int together) => string.Join(
        '|', parts[1..].Chunk(together).Select(entry => string.Join('|', entry)).Order(StringComparer.Ordinal).Prepend(parts[0]));

    private static string Normal(string[] command, string reply) => Unordered.Contains(command[0])
        ? Sorted(reply.Split('|'), command[0] == "HGETALL" ? PartsPerField : 1)
        : Rewordings.Aggregate(reply, (text, rewording) => Regex.Replace(text, rewording.Valkey, rewording.Redis));
}
