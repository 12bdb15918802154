using Cluster.Archive.Moves;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Keys;
using Xunit;

namespace Cluster.Archive.Tests.Moves;

public sealed class MoveUploadTests
{
    [Fact]
    public async Task Side_objects_of_an_encrypted_archive_show_where_a_child_became_ready()
    {
        using var shard = new ReplicatedShard(1, replicas: 1);
        await using var bench = new UploadBench { Encrypt = true };
        var archiver = await bench.StartAsync(0);
        Mark(MovePhase.Filling);
        await SnapshotAsync();
        var ready = Mark(MovePhase.Ready);
        var open = Mark(MovePhase.Open);
        await SnapshotAsync();

        var catalog = await ArchiveCatalog.ReadAsync(bench.Store, bench.Place, ArchiveBench.Retries);
        Assert.Equal(ready, catalog.Chains(0).Filled?.Lsn);
        var snapshots = catalog.Objects.Where(static value => value.Kind == ArchiveObjectKind.Snapshot).ToList();
        Assert.Empty(snapshots[0].Ranges[0].Phases);
        Assert.Equal(MovePhase.Open, Assert.Single(snapshots[1].Ranges[0].Phases).Phase);
        Assert.True(shard.Source.HasMark(ready, open));
        Assert.False(shard.Source.HasMark(ready, open - 1));

        Lsn Mark(MovePhase phase)
        {
            var value = new MoveMark(phase, 1).ToValue();
            var lsn = shard.Store.AppendPut(shard.Source.Term, shard.Store.Log.LastTimestamp, session: default, MoveMark.Key, value).Lsn;
            shard.Write(40);
            return lsn;
        }

        async Task SnapshotAsync()
        {
            await bench.CatchUpAsync(archiver, shard);
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        }
    }

    [Fact]
    public async Task A_node_with_an_older_map_does_not_replace_the_newer_one_in_the_archive()
    {
        await using var bench = new UploadBench
        {
            Info = new ArchiveInfo
            {
                Sequence = 0, ClusterId = UploadBench.Root.Cluster, Generation = UploadBench.Root.Generation, ShardCount = 1, CreatedAt = 0,
                HashSlots = [new(0, 16383, 0)], Settings = new Dictionary<string, string>(),
            },
        };
        var (current, deposed) = (await bench.StartAsync(0), await bench.StartAsync(1));
        await deposed.UploadClusterInfoAsync(default);
        await deposed.ReadClusterInfoAsync(default);
        Assert.Equal(0, deposed.DescribedMove);

        current.History = new MoveHistory([new(1, 0, 0, 0, ArchivedLife.Serving, 0, 1), new(1, 0, 0, 0, ArchivedLife.Planned, 1, 0)]);
        await current.UploadClusterInfoAsync(default);
        await deposed.UploadClusterInfoAsync(default);
        await deposed.ReadClusterInfoAsync(default);
        Assert.Equal(1, deposed.DescribedMove);
        var catalog = await ArchiveCatalog.ReadAsync(bench.Store, bench.Place, ArchiveBench.Retries);
        Assert.Equal(current.History.Shards, catalog.History!.Shards);
    }
}
