using Cluster.Actors.Archive;
using Cluster.Archive.Upload;
using Cluster.Archive.Verify;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Records;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Actors.Tests.Archive;

public sealed class ArchiveHeartbeatTests
{
    private static readonly ShardArchiveStatus Well = new()
    {
        Shard = 0, State = ShardArchiveState.Archiving, Archived = new Lsn(8), ArchivedTime = 1, Committed = new Lsn(9),
            Segments = Lsn.None, GapRecords = 1, GapBytes = 1, GapAge = TimeSpan.FromSeconds(1), HeldBytes = 1, NewestSnapshot = 1,
    };

    [Fact]
    public async Task The_heartbeat_is_sent_only_while_archiving_is_healthy()
    {
        await using var archive = Archive(new Uri("http://127.0.0.1:1/beat"));
        using var heartbeat = new ArchiveHeartbeat(archive);
        var good = new ArchiveReport("folder /backup", false, [Well], []);
        foreach (var (report, isGood) in new[]
        {
            (ArchiveReport.None, false), // just started
            (good, true),
            (good with { Failures = ["the newest records: no space"] }, false),
            (good with { IsExcluded = true }, false),
            (good with { Shards = [Well, Well with { Shard = 1, State = ShardArchiveState.NeedsSnapshot }] }, false),
            (good with { Shards = [Well with { Problem = "damaged" }] }, false),
            (good with { Shards = [Well with { GapAge = TimeSpan.FromMinutes(1) }] }, false),
        })
        {
            archive.Report = report;
            Assert.Equal(isGood, heartbeat.HasGoodNews);
        }

        // An unreachable monitor is reported as a failure, since it will alert the operator anyway.
        Assert.Contains(
            "heartbeat-url", (await Assert.ThrowsAsync<ObjectStoreException>(() => heartbeat.BeatAsync(CancellationToken.None))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_monitor_that_resets_connections_counts_as_unavailable()
    {
        using var monitor = new ResettingServer();
        await using var archive = Archive(monitor.Url);
        using var heartbeat = new ArchiveHeartbeat(archive);
        for (int call = 0; call < ResettingServer.Calls; call++)
        {
            var failure = await Assert.ThrowsAsync<ObjectStoreException>(() => heartbeat.BeatAsync(CancellationToken.None));
            Assert.Equal(ObjectStoreProblem.Unavailable, failure.Problem);
        }
    }

    [Fact]
    public async Task No_heartbeat_is_sent_without_a_URL()
    {
        await using var archive = Archive(null);
        archive.Report = new ArchiveReport("folder /backup", false, [Well], []);
        using var heartbeat = new ArchiveHeartbeat(archive);
        Assert.False(heartbeat.HasGoodNews);
    }

    private static ArchiveContext Archive(Uri? url) => new(
        new NodeArchiver(new ArchiverOptions
        {
            Open = static _ => throw new InvalidOperationException("nothing is archived here"),
            Root = new ArchiveRoot("", Guid.NewGuid(), 0),
            Node = Guid.NewGuid(),
            Process = Guid.NewGuid(),
            SpoolFolder = "none",
        }),
        new ArchiveSettings { HeartbeatUrl = url });
}
