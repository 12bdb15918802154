using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Resharding;

/// <summary>
/// Each round has one move and a fixed number of clients. The nodes are measured when its old shards and its keys are gone, so the figures
/// do not depend on the machine's speed.
/// </summary>
[Trait("Tier", "3")]
public sealed class SoakScenarios(ITestOutputHelper output)
{
    private const int RoundsMin = 12, ClientsPerRound = 60, LastingKeys = 500;

    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(Scale.Long ? 20 : 0);

    /// <summary>How far each may rise. Pools grow in steps, and the meta shard's log grows until its next merge.</summary>
    private static readonly (string Name, long RiseMax, Func<Member, Task<long>> Measure)[] Resources =
    [
        ("live heap in KiB", 6144, LiveHeapAsync),
        ("threads", 24, static node => Task.FromResult(Entries(node, "task"))),
        ("open files", 24, static node => Task.FromResult(Entries(node, "fd"))),
        ("disk in KiB", 6144, static node => Task.FromResult(DiskBytes(node) >> 10)),
    ];

    [Fact]
    public async Task Heap_threads_files_and_disk_stay_level_under_connection_churn_expiry_and_moves()
    {
        using var cluster = new ThreeNodes(
            "cluster.shards=2", "cluster.keep-retired-shards=1s", "cluster.segment-bytes=256KiB", "cluster.merge.min-bytes=256KiB");
        List<long[,]> rounds = [];
        try
        {
            // MEMORY PURGE then returns only after its collection.
            foreach (var node in cluster.All) node.Variables["DOTNET_gcConcurrent"] = "0";
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            using (var client = cluster.All[0].Connect())
                for (int key = 0; key < LastingKeys; key++) await client.AnswerAsync("SET", $"lasting{key}", new string('v', 200));

            for (var clock = Stopwatch.StartNew(); rounds.Count < RoundsMin || clock.Elapsed < Duration;)
            {
                int round = rounds.Count, shards = 3 - round % 2;
                var move = Moves.RunAsync(cluster, $"{shards}");
                await Task.WhenAll(
                    Enumerable.Range(0, ClientsPerRound).Select(i => VisitAsync(cluster.All[i % 3], $"{round}-{i}", i, move)));
                rounds.Add(await MeasureAtRestAsync(cluster, shards));
            }
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }

        output.WriteLine($"{rounds.Count} moves and {rounds.Count * ClientsPerRound} connections; medians of the four quarters:");
        List<string> rising = [];
        for (int resource = 0; resource < Resources.Length; resource++)
        {
            for (int node = 0; node < cluster.All.Length; node++)
            {
                long[] quarters = MediansOfQuarters([.. rounds.Select(round => round[node, resource])]);
                string line = $"{Resources[resource].Name} of {cluster.All[node].Name}: {string.Join(", ", quarters)}";
                output.WriteLine(line);
                if (quarters[3] - quarters[2] > Resources[resource].RiseMax) rising.Add(line);
            }
        }

        Assert.Empty(rising);
    }

    /// <summary>A client leaves keys that expire. Most stay through the move, and go while they subscribe, block or watch.</summary>
    private static async Task VisitAsync(Member node, string name, int number, Task move)
    {
        using var client = node.Connect();
        await client.AnswerAsync("SET", $"string{name}", new string('v', 200), "PX", "2000");
        await client.AnswerAsync("HSETEX", $"hash{name}", "PX", "2000", "FIELDS", "1", "field", "value");
        await client.AnswerAsync("GET", $"lasting{number}");
        string[][] last = [["SUBSCRIBE", $"channel{name}"], ["BLPOP", $"list{name}", "0"], ["WATCH", $"string{name}"], ["QUIT"]];
        await client.SendAsync(last[number % last.Length]);
        await move;
    }

    private static async Task<long[,]> MeasureAtRestAsync(NodeGroup cluster, int shards)
    {
        var measured = new long[cluster.All.Length, Resources.Length];
        foreach (var (index, node) in cluster.All.Index())
        {
            await Poll.UntilAsync($"{node.Name} has only the new shards and the lasting keys", async () =>
            {
                string[] folders = Directory.GetDirectories(node.Folder, "shard-*");
                if (folders.Length != shards + 1) return string.Join(' ', folders);
                using var client = node.Connect();
                return await client.CallAsync("DBSIZE") is var keys && keys.Text == $"{LastingKeys}" ? null : $"{keys} keys";
            }, Poll.Seldom);
            for (int resource = 0; resource < Resources.Length; resource++)
            {
                // A merge may delete a file that is being measured.
                await Poll.UntilAsync(Resources[resource].Name, async () =>
                {
                    measured[index, resource] = await Resources[resource].Measure(node);
                    return null;
                });
            }
        }

        return measured;
    }

    /// <summary>The second collection frees what the first has left to finalizers.</summary>
    private static async Task<long> LiveHeapAsync(Member node)
    {
        using var client = node.Connect();
        await client.SendAsync([["MEMORY", "PURGE"], ["MEMORY", "PURGE"], ["MEMORY", "MALLOC-STATS"]]);
        string statistics = (await client.ReceiveAsync(3))[^1].Text;
        return (Field("heap_bytes") - Field("fragmented_bytes")) >> 10;

        long Field(string name) => long.Parse(Regex.Match(statistics, name + @":(\d+)").Groups[1].Value, CultureInfo.InvariantCulture);
    }

    private static long Entries(Member node, string folder) => Directory.GetFileSystemEntries($"/proc/{node.Process!.Id}/{folder}").Length;

    private static long DiskBytes(Member node) =>
        new DirectoryInfo(node.Folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);

    private static long[] MediansOfQuarters(long[] values) =>
    [
        .. Enumerable.Range(0, 4).Select(quarter => values[(quarter * values.Length / 4)..((quarter + 1) * values.Length / 4)])
            .Select(static part => part.Order().ElementAt(part.Length / 2)),
    ];
}
