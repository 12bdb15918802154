using System.Globalization;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>CLUSTER REPLSLOT: what a client may do with the log that is kept for it.</summary>
public class ReplicationSlotCommandTests
{
    [Fact]
    public async Task A_client_can_create_advance_and_drop_a_slot()
    {
        await using var live = new LiveShards(2);
        await using var client = live.Connect();
        long restart =
            Number(await client.CallAsync("CLUSTER", "REPLSLOT", "CREATE", "1", "changes", "MAXBYTES", "1000000", "MAXIDLE", "60"));
        Assert.True(restart > 0);
        Assert.Equal(
            restart,
            Number(await client.CallAsync("CLUSTER", "replslot", "create", "1", "changes", "maxbytes", "1000000", "maxidle", "60")));
        Assert.StartsWith(
            "-ERR shard 1 has a replication slot 'changes' of another kind",
            await client.CallAsync("CLUSTER", "REPLSLOT", "CREATE", "1", "changes", "ARCHIVER"));

        // An LSN past the log is clamped to its end, and moving back has no effect.
        long moved = Number(await client.CallAsync("CLUSTER", "REPLSLOT", "ADVANCE", "1", "changes", "999999", "NOW"));
        Assert.True(moved > restart);
        Assert.True(Number(await client.CallAsync("CLUSTER", "REPLSLOT", "ADVANCE", "1", "changes", "1")) >= moved);

        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "REPLSLOT", "DROP", "1", "changes"));
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "REPLSLOT", "DROP", "1", "changes"));
        Assert.StartsWith(
            "-NOSLOT shard 1 has no replication slot 'changes'; create it with CLUSTER REPLSLOT CREATE 1 changes",
            await client.CallAsync("CLUSTER", "REPLSLOT", "ADVANCE", "1", "changes", "1"));
    }

    [Fact]
    public async Task Invalid_arguments_get_an_error_that_says_what_was_expected()
    {
        await using var live = new LiveShards(2);
        await using var client = live.Connect();
        foreach (string[] wrong in (string[][])
        [
            [], ["LIST", "1", "2"], ["CREATE", "1"], ["CREATE", "1", "a", "FROM"], ["CREATE", "1", "a", "FROM", "-1"],
            ["CREATE", "1", "a", "SOMETHING"], ["ADVANCE", "1", "a"], ["ADVANCE", "1", "a", "x"],
            ["ADVANCE", "1", "a", "1", "LATER"], ["DROP", "1"], ["DROP", "1", "a", "b"],
        ])
            Assert.StartsWith(
                "-ERR expected CLUSTER REPLSLOT CREATE shard name", await client.CallAsync(["CLUSTER", "REPLSLOT", .. wrong]));
        Assert.StartsWith("-ERR expected a shard from 0 to 1, got '2'", await client.CallAsync("CLUSTER", "REPLSLOT", "DROP", "2", "a"));
        Assert.StartsWith("-ERR expected a shard from 0 to 1, got 'x'", await client.CallAsync("CLUSTER", "REPLSLOT", "LIST", "x"));
        Assert.StartsWith(
            "-ERR expected the name of a replication slot", await client.CallAsync("CLUSTER", "REPLSLOT", "CREATE", "1", "replica:1"));
        Assert.StartsWith(
            "-ERR expected the name of a replication slot", await client.CallAsync("CLUSTER", "REPLSLOT", "CREATE", "1", "Upper"));
    }

    [Fact]
    public async Task LIST_shows_a_created_slot()
    {
        await using var live = new LiveShards(1);
        await using var client = live.Connect();
        Number(await client.CallAsync("CLUSTER", "REPLSLOT", "CREATE", "0", "archive", "ARCHIVER"));
        var until = DateTime.UtcNow + TimeSpan.FromSeconds(20);
        string list;
        do list = await client.CallAsync("CLUSTER", "REPLSLOT", "LIST");
        while (!list.Contains("archive", StringComparison.Ordinal) && DateTime.UtcNow < until); // published once per second
        Assert.Contains("$4|name|$7|archive|$4|kind|$8|archiver|$5|state|$8|reserved|", list, StringComparison.Ordinal);
    }

    /// <summary>A bulk of digits.</summary>
    private static long Number(string reply)
    {
        Assert.StartsWith("$", reply, StringComparison.Ordinal);
        return long.Parse(reply.Split('|')[1], CultureInfo.InvariantCulture);
    }
}
