using System.Globalization;
using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

[Trait("Tier", "3")]
public sealed class SqliteRestoreScenarios(ITestOutputHelper output) : IDisposable
{
    private const string Values = "SELECT group_concat(v) FROM (SELECT v FROM t ORDER BY v)";

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("command");

    private string Archive => Path.Combine(_folder.Path, "archive");

    [Fact]
    public async Task A_database_survives_FLUSHALL_merges_a_resync_and_a_restore_to_a_microsecond()
    {
        using var cluster = new ThreeNodes(
            SqliteApi.Setting, "cluster.segment-bytes=64KiB", "cluster.wal-keep-bytes=128KiB",
            "cluster.merge.min-bytes=0", "cluster.merge.garbage-percent=1", "cluster.merge.bytes-per-second=1GiB",
            $"cluster.archive.url={Archive}", "cluster.archive.rpo-target=200ms", "cluster.sqlite.transaction-retention=1h");
        try
        {
            await cluster.StartAsync();
            await SqliteApi.WriteAsync(cluster.All, "CREATE TABLE IF NOT EXISTS t(v PRIMARY KEY, body)");
            var (writer, first) = await SqliteApi.WriteAsync(cluster.All, "REPLACE INTO t VALUES('a', randomblob(1200000))");
            var away = cluster.Except(writer.Node)[0];
            await away.KillAsync();
            await SqliteApi.WriteAsync(cluster.Living, "REPLACE INTO t VALUES('b', 0)");
            long moment = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            var (_, last) = await SqliteApi.WriteAsync(cluster.Living, "REPLACE INTO t VALUES('c', 0)");

            await FlushUntilTheLogIsReleasedAsync([.. cluster.Living]);
            await away.StartAsync();
            Assert.Equal("a,b,c", SqliteFile.Query(await SqliteApi.ReplicaAsync(away, last), Values));
            Assert.Equal("a", await RestoreAsync(away, "-txid", $"{first:x16}"));
            string target = Path.Combine(_folder.Path, "new");
            await ArchiveCommand.SucceedsAsync("restored", _log, "restore", "--from", Archive, "--time", $"{moment}", "--to", target);
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
            await CheckRestoredAsync();
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    [Fact]
    public async Task An_import_of_a_compacted_moment_is_refused_or_comes_from_the_archive()
    {
        using var node = new Member(
            "one", Path.Combine(_folder.Path, "one"), 0, SqliteApi.Setting, "cluster.shards=2", $"cluster.archive.url={Archive}",
            "cluster.archive.rpo-target=200ms", "cluster.sqlite.compaction-interval=5s", "cluster.sqlite.transaction-retention=1s");
        await node.StartAsync();
        await SqliteApi.WriteAsync([node], "CREATE TABLE IF NOT EXISTS t(v PRIMARY KEY)");
        await CompactedAsync();
        await SqliteApi.WriteAsync([node], "REPLACE INTO t VALUES('a')");
        string moment = DateTime.UtcNow.ToString("O", CultureInfo.InvariantCulture), url = $"cluster://127.0.0.1:{node.HttpPort}/app";
        var (_, last) = await SqliteApi.WriteAsync([node], "REPLACE INTO t VALUES('b')");
        await CompactedAsync();

        using (var refused = NodeProcess.Start(_log, ["sqlite", "import", "-replace", "-timestamp", moment, url, url]))
        {
            Assert.Equal(1, await refused.ExitCodeAsync());
            Assert.Contains("cannot be restored exactly", string.Join('\n', refused.Errors));
        }

        Assert.Equal("a,b", SqliteFile.Query(await SqliteApi.ReplicaAsync(node, last), Values));
        string nearest = Path.Combine(_folder.Path, "nearest.db");
        using var export = NodeProcess.Start(_log, ["sqlite", "export", "-nearest", "-timestamp", moment, url, nearest]);
        Assert.True(await export.ExitCodeAsync() == 0, _log.Tail());
        Assert.Equal("0", SqliteFile.Query(nearest, "SELECT count(*) || '' FROM t"));
        using var import = NodeProcess.Start(
            _log, ["sqlite", "import", "-replace", "-exact", "-timestamp", moment, "-archive", Archive, url, url]);
        Assert.True(await import.ExitCodeAsync() == 0, _log.Tail());
        Assert.Equal("a", await RestoreAsync(node));

        Task CompactedAsync() => Poll.UntilAsync("one sync is left", async () =>
            (await SqliteApi.Http.GetStringAsync(SqliteApi.UrlOf(node) + "/ltx/0")).Split("minTxid").Length == 2 ? null : "more are");
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Afterwards everything so far is in data files, and an absent replica can return only by a resync.</summary>
    private static async Task FlushUntilTheLogIsReleasedAsync(Member[] nodes)
    {
        long end = (await nodes[0].TopologyAsync()).Shards[0].CommitLsn;
        using var client = nodes[0].Connect();
        await Poll.UntilAsync("the log is released", async () =>
        {
            await client.AnswerAsync("SET", "filler", new string('x', 60_000));
            await client.AnswerAsync("FLUSHALL");
            var segments = nodes.SelectMany(node => Directory.EnumerateFiles(Path.Combine(node.Folder, "shard-0000"), "wal-*"));
            return segments.FirstOrDefault(path =>
                long.Parse(Path.GetFileName(path).AsSpan(4, 16), NumberStyles.HexNumber, CultureInfo.InvariantCulture) <= end + 10);
        });
    }

    /// <summary>The restored cluster has the database. Once it is deleted, the list does not bring it back.</summary>
    private async Task CheckRestoredAsync()
    {
        using var node = new Member("new", Path.Combine(_folder.Path, "new"), 0);
        await node.StartAsync();
        await node.ConfigureAsync("cluster.write-timeout", "20s");
        await node.StopAsync();
        await node.StartAsync();
        Assert.Equal("a,b", await RestoreAsync(node));
        string url = SqliteApi.UrlOf(node);
        Assert.Equal(HttpStatusCode.OK, (await SqliteApi.Http.DeleteAsync(url)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await SqliteApi.Http.DeleteAsync(url)).StatusCode);
        await node.StopAsync();
        await node.StartAsync();
        await Poll.UntilAsync("the node answers", async () =>
        {
            using var reply = await SqliteApi.Http.GetAsync(SqliteApi.UrlOf(node));
            return reply.StatusCode == HttpStatusCode.NotFound ? null : $"{reply.StatusCode}";
        });
    }

    private async Task<string?> RestoreAsync(Member from, params string[] options)
    {
        string path = Path.Combine(_folder.Path, from.Name + ".db");
        await Poll.UntilAsync("the database is restored", async () =>
        {
            using var restore = NodeProcess.Start(
                _log, ["sqlite", "restore", "-o", path, .. options, $"cluster://127.0.0.1:{from.HttpPort}/app"]);
            return await restore.ExitCodeAsync() == 0 ? null : string.Join('\n', restore.Errors);
        });
        Assert.Equal("ok", SqliteFile.Query(path, "PRAGMA integrity_check"));
        return SqliteFile.Query(path, Values);
    }
}
