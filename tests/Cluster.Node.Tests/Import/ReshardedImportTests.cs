using Cluster.Node.Tests.Support;
using Cluster.Node.Verbs.Administration;
using Cluster.Scenarios.Import;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;

namespace Cluster.Node.Tests.Import;

/// <summary>Each test has a node of its own, with three shards.</summary>
public sealed class ReshardedImportTests : IAsyncLifetime
{
    private readonly RunningNode _node = new();
    private readonly Folder _folder = new();

    private string Address => $"127.0.0.1:{_node.Port}";

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync()
    {
        _folder.Dispose();
        return _node.DisposeAsync();
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_import_routes_by_uneven_ranges_and_separate_databases()
    {
        await ReshardAsync(0, "", "--split", "0");
        await ReshardAsync(0, "", "--separate", "2");
        await ReshardAsync(0, "", "--spread", "5");
        var keys = Enumerable.Range(0, 30).Select(key => $"k{key}").ToArray();
        int[] databases = [0, 1, 2, 5];
        await ImportAsync(0, "imported",
        [
            .. databases.SelectMany(database => (string[])
            [
                $"SELECT {database}", .. keys.Select(key => $"INCRBY {key} {database}"), "RENAME k0 moved", "SADD s1 a", "SADD s2 b",
                "SUNIONSTORE s s1 s2",
            ]),
            "MOVE moved 3",
        ]);
        foreach (int database in databases)
        {
            Assert.Equal(database == 5 ? "32" : "33", await RunAsync($"SELECT {database}", "DBSIZE"));
            Assert.Equal("2", await RunAsync($"SELECT {database}", "SCARD s"));
            foreach (string key in keys[1..]) Assert.Equal($"{database}", await RunAsync($"SELECT {database}", $"GET {key}"));
        }

        Assert.Equal("5", await RunAsync("SELECT 3", "GET moved"));
        await ReshardAsync(0, "", "2");
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_unfinished_import_cancels_a_move_until_it_is_finished()
    {
        await ImportAsync(1, "WRONGTYPE", "SET a 1 PXAT 5", "SET b 1", "LPUSH b x");
        await ReshardAsync(1, "an import is unfinished", "2");
        await ExpectAsync(0, "ended the import", "import", "--finish", "--into", Address);
        await ReshardAsync(0, "", "2");
        Assert.Equal(("0", "1"), (await RunAsync("EXISTS a"), await RunAsync("GET b")));
    }

    [Fact]
    public async Task A_move_fences_an_importer_that_has_not_pinned_its_shards()
    {
        await RunAsync("IMPORT.CLAIM k token");
        await ReshardAsync(0, "", "2");
        Assert.Contains("FENCED", await RunAsync("IMPORT.PIN k token 1"));
    }

    [Fact]
    public async Task An_import_is_refused_during_a_move()
    {
        await RunAsync([.. Enumerable.Range(0, 200).Select(key => $"SET k{key} {new string('x', 20_000)}")]);
        await RunAsync("CLUSTER RESHARD 2 RATE 1k");
        await Scenarios.Harness.Poll.UntilAsync("the copy begins", async () =>
            (await RunAsync("IMPORT.CLAIM b token")).Contains("is resharding") ? null : "not yet");
        await ImportAsync(1, "the cluster is resharding", "SELECT 1", "SET a 1");
    }

    private static async Task ExpectAsync(int code, string text, params string[] arguments)
    {
        using var output = new StringWriter();
        int actual = await ClusterProgram.RunAsync(arguments, output, output);
        Assert.True(actual == code && $"{output}".Contains(text), $"{string.Join(' ', arguments)} ends with {actual}:\n{output}");
    }

    private Task ReshardAsync(int code, string text, params string[] goal) =>
        ExpectAsync(code, text, ["reshard", .. goal, "--at", Address]);

    private Task ImportAsync(int code, string text, params string[] commands)
    {
        string file = Path.Combine(_folder.Path, "appendonly.aof");
        File.WriteAllBytes(file, [.. commands.SelectMany(command => RespChannel.Encode([.. command.Split(' ')]))]);
        return ExpectAsync(code, text, "import", file, "--into", Address);
    }

    private async Task<string> RunAsync(params string[] commands) => $"{(await Contents.RunAsync(_node.Port, commands))[^1]}";
}
