using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;

namespace Cluster.Node.Tests.Verbs.RedisKeys;

/// <summary>What a backup script that was written for Redis sees.</summary>
[Trait("Tier", "2")]
public sealed class SaveTests : IDisposable
{
    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_writes_before_a_save_survive_the_loss_of_the_node_right_after_it()
    {
        string[] written;
        using (var node = NodeProcess.StartNode(
            In("data"), "cluster.shards=2", "cluster.resp.databases=40", $"cluster.archive.url={In("archive")}",
            "cluster.archive.rpo-target=10m"))
        {
            int port = (await node.ReadyAsync()).Resp.Port;
            Assert.True((await Contents.RunAsync(port, "SAVE"))[0].IsOk);
            await Contents.RunAsync(port, [.. Enumerable.Range(0, 20).Select(i => $"SET k{i} v"), "SELECT 39", "RPUSH high a b"]);
            written = await Contents.OfAsync([port]);

            var replies = await Contents.RunAsync(port, "TIME", "BGSAVE", "LASTSAVE", "INFO persistence");

            Assert.Equal("Background saving started", replies[1].Text);
            Assert.True(long.Parse(replies[2].Text) > long.Parse(replies[0].Items![0].Text));
            Assert.Contains("rdb_bgsave_in_progress:0", replies[3].Text);
            Assert.Contains("rdb_last_bgsave_status:ok", replies[3].Text);
            await Contents.RunAsync(port, "SET k0 v");
            Assert.DoesNotContain("rdb_changes_since_last_save:0", (await Contents.RunAsync(port, "INFO persistence"))[0].Text);
        }

        var restore = await ArchivingNode.TryAsync("archive", "restore", "--from", In("archive"), "--to", In("restored"));
        Assert.True(restore.Code == 0, restore.Text);
        using var restored = NodeProcess.StartNode(In("restored"));
        Assert.Equal(21, written.Length);
        Assert.Equal(written, await Contents.OfAsync([(await restored.ReadyAsync()).Resp.Port]));
    }

    [Fact]
    public async Task No_check_of_the_backup_passes_without_an_archive()
    {
        using var node = NodeProcess.StartNode(In("data"));
        var replies = await Contents.RunAsync((await node.ReadyAsync()).Resp.Port, "LASTSAVE", "INFO", "BGSAVE", "SAVE", "BGREWRITEAOF");

        Assert.Equal("0", replies[0].Text);
        Assert.DoesNotContain("_status:ok", replies[1].Text);
        Assert.DoesNotContain("rdb_changes_since_last_save:0", replies[1].Text);
        Assert.Contains("rdb_last_save_time:0", replies[1].Text);
        Assert.All(replies[2..], reply => Assert.StartsWith("ERR there is no backup", reply.Text));
    }

    private string In(string name) => Path.Combine(_folder.Path, name);
}
