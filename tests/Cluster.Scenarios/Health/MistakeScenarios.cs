using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Undo;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>Ordinary mistakes that would cost a backup, a slot or another cluster's data.</summary>
public sealed class MistakeScenarios
{
    [Fact, Trait("Tier", "2")]
    public async Task A_wrong_slot_unit_sign_or_cluster_is_refused_and_changes_nothing()
    {
        using var folder = new Folder();
        string archive = Directory.CreateDirectory(Path.Combine(folder.Path, "archive")).FullName.Replace('\\', '/');
        using var node = new Member("one", Path.Combine(folder.Path, "one"), 0, $"cluster.archive.url=\"{archive}\"");
        using var other = new Member("other", Path.Combine(folder.Path, "other"), 0);
        await Task.WhenAll(node.StartAsync(), other.StartAsync());
        await node.SendAsync("SET", "secret", "1");
        await Poll.UntilAsync("the backup works", async () => await node.HttpAsync("/api/status") is var status
            && status.Text.Contains("\"restorableTo\": \"", StringComparison.Ordinal) ? null : status.Text, Poll.Seldom);

        const string Hole = "hole in the backup";
        Assert.Contains(Hole, await node.RunAsync("slot drop archive", exitCode: 2));
        Assert.Contains(Hole, await node.RunAsync("slot advance archive 1000 --shard 0", exitCode: 2));
        Assert.Contains(Hole, await node.SendAsync("CLUSTER", "REPLSLOT", "DROP", "0", "archive"));
        Assert.Contains("would end every slot", await node.RunAsync("slot limits --max-bytes 10", exitCode: 1));
        Assert.DoesNotContain("limits: 10 bytes", await node.RunAsync("slot history"));
        Assert.Contains("Nothing was deleted", await RefusalAsync(node, "retention", "--from", archive, "--keep-for=-30"));

        string[] undo = await ArchivedNode.UndoOfAsync(() => node.SendAsync("DEL", "secret"));
        string refusal = await RefusalAsync(node, [.. undo, "--keys", "*", "--from", archive, "--into", $"127.0.0.1:{other.RespPort}"]);
        Assert.Contains("but the archive is that of", refusal);
        Assert.Equal("none", await other.SendAsync("TYPE", "secret"));
    }

    private static async Task<string> RefusalAsync(Member node, params string[] words)
    {
        using var verb = NodeProcess.Start(node.Log, ["archive", .. words]);
        int code = await verb.ExitCodeAsync();
        string errors = string.Join('\n', verb.Errors);
        Assert.True(code == 2, $"exit code {code}: {errors}");
        return errors;
    }
}
