using System.Globalization;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Log retention by replication slots across leader changes.</summary>
[Trait("Tier", "3")]
public class SlotScenarios(ITestOutputHelper output)
{
    private const int KeysOfShard = 64;

    private static readonly string[] ShortLog =
    [
        "cluster.segment-bytes=64KiB", "cluster.wal-keep-bytes=128KiB",
        "cluster.merge.min-bytes=0", "cluster.merge.garbage-percent=1", "cluster.merge.bytes-per-second=1GiB",
    ];

    [Fact]
    [Trait("Guarantee", "G39"), Trait("Guarantee", "G40")]
    public async Task A_slot_retains_its_log_and_its_reader_misses_nothing_in_five_failovers()
    {
        using var cluster = new ThreeNodes(ShortLog);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            long restart;
            using (var client = cluster.All[0].Connect())
            {
                var created = await client.AnswerAsync("CLUSTER", "REPLSLOT", "CREATE", "0", "reader");
                restart = long.Parse(created.Text, CultureInfo.InvariantCulture);
                Assert.True(restart > 0, created.ToString());
            }

            await using var reader = new ChangeCollector(cluster.All, "reader");
            for (int failover = 1; failover <= 5; failover++)
            {
                var leader = await cluster.LeaderOfMostAsync();
                using (var writer = cluster.Except(leader)[0].Connect()) await FillAsync(writer, $"round{failover}");
                await leader.KillAsync();
                await cluster.IsLedByTheLivingAsync();
                using (var writer = cluster.Except(leader)[0].Connect()) await FillAsync(writer, $"round{failover}+");
                await leader.StartAsync();
                await cluster.IsWholeAsync();
                Assert.All(cluster.All, node => Assert.True(node.OldestLsn <= restart,
                    $"after failover {failover} the log of {node.Name} begins with LSN {node.OldestLsn}, the slot holds {restart}"));
            }

            await Poll.UntilAsync(
                "the reader has all changes",
                () => Enumerable.Range(0, KeysOfShard).All(i => reader.ValuesOf($"k{i}").Contains(ValueOf(i, "round5+"))));
            string[] rounds = [.. Enumerable.Range(1, 5).SelectMany(failover => new[] { $"round{failover}", $"round{failover}+" })];
            for (int i = 0; i < KeysOfShard; i++) Assert.Equal(rounds.Select(round => ValueOf(i, round)), reader.ValuesOf($"k{i}"));

            await reader.ConfirmAsync();
            using var last = cluster.All[1].Connect();
            await FillAsync(last, "afterwards");
            await Poll.UntilAsync("what the slot held is released", () => cluster.All.All(node => node.OldestLsn > restart));
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public async Task The_slot_of_an_absent_replica_is_invalidated_after_an_alarm_and_renewed_on_return()
    {
        using var cluster = new ThreeNodes(ShortLog);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var away = await cluster.LeaderOfFewestAsync();
            var stays = cluster.Except(away);
            using var writer = stays[0].Connect();
            await FillAsync(writer, "before");
            await cluster.HasCaughtUpAsync(away);
            await Poll.UntilAsync(
                "its slot is valid", async () => await StateOfAsync(stays[0], away) is "reserved" or "at-risk" ? null : "it is not");
            await away.KillAsync();
            int rounds = 0;
            do await FillAsync(writer, $"round{++rounds}");
            while (await StateOfAsync(stays[0], away) != "lost");

            await Poll.UntilAsync("the loss is logged", () => stays.Any(node => node.Log.Find(0, "of shard 0 is invalidated").Length > 0));
            var alarms = stays.SelectMany(node => node.Process!.Output.Concat(node.Process.Errors)).Where(line =>
                line.Contains("replication slot replica:", StringComparison.Ordinal)).ToArray();
            foreach (string line in alarms) output.WriteLine(line);
            int risk = Array.FindIndex(alarms, line => line.Contains("of shard 0 is at risk", StringComparison.Ordinal));
            int lost = Array.FindIndex(alarms, line => line.Contains("of shard 0 is invalidated", StringComparison.Ordinal));
            Assert.True(risk >= 0 && risk < lost, $"alarm {risk}, loss {lost}");

            await away.StartAsync();
            await cluster.HasCaughtUpAsync(away);
            await Poll.UntilAsync(
                "it has a valid slot again", async () => await StateOfAsync(stays[0], away) == "reserved" ? null : "it has not");
            output.WriteLine($"given up after {rounds} rounds, valid again");
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    /// <summary>The state of the replica's slot according to the leader; empty if there is no slot.</summary>
    private static async Task<string> StateOfAsync(Member asked, Member replica)
    {
        using var http = new HttpClient();
        using var document = JsonDocument.Parse(await http.GetStringAsync($"http://{asked.Host.Address}:{asked.HttpPort}/api/slots"));
        foreach (var slot in document.RootElement.GetProperty("shards")[0].GetProperty("slots").EnumerateArray())
            if (slot.TryGetProperty("node", out var node) && node.GetString() == replica.Name)
                return slot.GetProperty("state").GetString()!;
        return "";
    }

    private static string ValueOf(int key, string round) => $"{key}:{round}:" + new string('x', 4096);

    private static async Task FillAsync(RespClient writer, string round)
    {
        for (int i = 0; i < KeysOfShard; i++)
        {
            var reply = await writer.AnswerAsync("SET", $"k{i}", ValueOf(i, round));
            Assert.True(reply.IsOk, reply.ToString());
        }
    }
}
