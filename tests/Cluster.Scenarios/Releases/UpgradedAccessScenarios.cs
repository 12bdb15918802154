using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>A cluster that the last release has formed with `cluster node` stores neither its users nor its settings.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public sealed class UpgradedAccessScenarios : IDisposable
{
    private const string Owner = "default:first-password", Reader = "reader:reads", Leaver = "leaver:leaves", Stranger = "";
    private const string ReaderLine = "user reader on >reads ~shop:* +get", LeaverLine = "user leaver on >leaves ~* +@all";

    /// <summary>Any user gets it, with only the buckets that its rules name.</summary>
    private const string BucketList = "GET /api/buckets";

    private static readonly string[] Callers = [Owner, Reader, Leaver, "default:guessed", Stranger];

    /// <summary>Redis commands, and requests with a path.</summary>
    private static readonly string[] Calls =
    [
        "GET shop:open", "GET salaries", "SET salaries 1", "CONFIG GET maxmemory",
        "GET /api/status", "GET /metrics", "GET /api/keys", BucketList, "PUT /api/sqlite/app",
    ];

    private readonly Folder _folder = new();
    private readonly ThreeNodes _cluster;

    public UpgradedAccessScenarios() => _cluster = ThreeNodes.Patient(Member.OlderDefaults, "cluster.shards=1");

    private string UsersFile => Path.Join(_folder.Path, "users.acl");

    [Fact]
    public async Task Nobody_gains_access_by_the_upgrade_and_the_files_keep_deciding()
    {
        WriteFiles("first-password", "1GiB", ReaderLine, LeaverLine);
        foreach (var node in _cluster.All) node.Program = PastRelease.Program;
        await _cluster.StartAsync();
        await ServesAsync(_cluster.All[0], Owner);
        var before = await AllowedAsync(_cluster.All[0]);
        Assert.Contains((Reader, "GET shop:open"), before);
        Assert.DoesNotContain((Reader, "GET salaries"), before);
        Assert.Contains((Stranger, BucketList), before);

        foreach (var node in _cluster.All)
        {
            node.Program = null;
            await RestartAsync(node, Owner);
            await AssertNoGainAsync(node, before);
        }

        await Poll.UntilAsync("the level is raised", async () =>
            await CallAsync(_cluster.All[0], Owner, "CLUSTER LEVEL RAISE") is { IsOk: false } refusal ? $"{refusal}" : null, Poll.Seldom);
        foreach (var node in _cluster.All) await AssertNoGainAsync(node, before);

        const string NewOwner = "default:second-password";
        WriteFiles("second-password", "2GiB", ReaderLine);
        foreach (var node in _cluster.All) await RestartAsync(node, NewOwner);
        foreach (var node in _cluster.All)
        {
            Assert.Equal([(Reader, "GET shop:open"), (Reader, BucketList)], await AllowedAsync(node));
            Assert.Equal($"{2L << 30}", (await CallAsync(node, NewOwner, "CONFIG GET maxmemory")).Items![1].Text);
        }
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _folder.Dispose();
    }

    private static bool IsRequest(string call) => call.Contains('/');

    /// <summary>On the Redis port everybody keeps their rights. On HTTP nobody gains any, and only users have some.</summary>
    private static async Task AssertNoGainAsync(Member node, List<(string Caller, string Call)> before)
    {
        var allowed = await AllowedAsync(node);
        Assert.Empty(allowed.Except(before));
        Assert.Equal(before.Where(one => !IsRequest(one.Call)), allowed.Where(one => !IsRequest(one.Call)));
        Assert.Equal([Owner, Reader, Leaver], allowed.Where(one => IsRequest(one.Call)).Select(one => one.Caller).Distinct());
    }

    private static async Task<List<(string Caller, string Call)>> AllowedAsync(Member node)
    {
        List<(string, string)> allowed = [];
        foreach (string caller in Callers)
            foreach (string call in Calls)
                if (await MayAsync(node, caller, call)) allowed.Add((caller, call));
        return allowed;
    }

    private static async Task<bool> MayAsync(Member node, string caller, string call)
    {
        if (!IsRequest(call)) return (await CallAsync(node, caller, call)).Text.Split(' ')[0] is not ("NOAUTH" or "NOPERM");
        string[] words = call.Split(' ');
        var (status, _) = await node.HttpAsync(words[1], words[0], authorization: caller == Stranger ? null : $"Bearer {caller}");
        return status is not (401 or 403);
    }

    /// <summary>After a wrong password, the command gets the reply for strangers.</summary>
    private static async Task<Reply> CallAsync(Member node, string caller, string command)
    {
        using var client = node.Connect();
        if (caller != Stranger) await client.CallAsync(["AUTH", .. caller.Split(':')]);
        return await client.CallAsync(command.Split(' '));
    }

    private static async Task ServesAsync(Member node, string caller)
    {
        await node.ProbeAsync("replicated");
        await Poll.UntilAsync($"{node.Name} takes a write", async () =>
            await CallAsync(node, caller, "SET shop:open yes") is { IsOk: false } refusal ? $"{refusal}" : null, Poll.Seldom);
    }

    private static async Task RestartAsync(Member node, string owner)
    {
        await node.StopAsync();
        await node.StartAsync();
        await ServesAsync(node, owner);
    }

    private void WriteFiles(string password, string maxMemory, params string[] users)
    {
        File.WriteAllLines(UsersFile + ".new", users);
        File.Move(UsersFile + ".new", UsersFile, overwrite: true);
        foreach (var node in _cluster.All)
        {
            node.OwnDefinitions.Clear();
            node.OwnDefinitions.AddRange(
                [$"cluster.resp.password={password}", $"cluster.resp.acl-file={UsersFile}", $"cluster.maxmemory={maxMemory}"]);
        }
    }
}
