using Cluster.Storage.Archive.Upload;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Storage.Tests.Archive.Upload;

/// <summary>The archive's slot keeps its position through an unsafe recovery, but the next generation begins empty.</summary>
public sealed class GenerationTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public async Task Records_of_an_earlier_generation_are_no_loss_but_those_of_this_one_are(int recoveries, bool isReleased)
    {
        using var shard = new ReplicatedShard(1);
        await using var before = new UploadBench();
        shard.Store.AppendSlots(shard.Source.Term, 1, [SlotOperation.Create(ArchiveSource.SlotName, ReplicationSlotKind.Archiver)]);
        await ArchiveSegmentsAsync(before, await before.StartAsync(0), shard);
        if (isReleased) shard.Release(shard.Source.ArchivedOnce);

        var root = new ArchiveRoot(before.Place.Prefix, before.Place.Cluster, before.Place.Generation + recoveries);
        await using var after = new UploadBench { Store = before.Store, Place = root };
        var survivor = await TakeOverAsync(after, 0, shard);
        Assert.Empty(survivor.TakeLosses());
        Assert.Null(survivor.Describe()[0].Problem);

        if (isReleased) await survivor.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        await ArchiveSegmentsAsync(after, survivor, shard);
        foreach (var name in after.Store.Objects.Keys.Where(name => name.StartsWith(root.Path, StringComparison.Ordinal)).ToList())
            after.Store.Place(name, null);
        Assert.Equal(shard.Source.ArchivedOnce, Assert.Single((await TakeOverAsync(after, 1, shard)).TakeLosses()).Last);
    }

    private static async Task ArchiveSegmentsAsync(UploadBench bench, NodeArchiver archiver, ReplicatedShard shard)
    {
        shard.Write(300);
        await bench.CatchUpAsync(archiver, shard);
        var (slot, end) = (shard.Store.ReplicationSlots.Committed.Find(ArchiveSource.SlotName)!, archiver.Describe()[0].Segments);
        shard.Store.AppendSlots(shard.Source.Term, 1, [SlotOperation.Advance(slot, end.Next, new(end, end, end), 1)]);
        shard.Write(1);
        Assert.False(shard.Source.ArchivedOnce.IsNone);
    }

    private static async Task<NodeArchiver> TakeOverAsync(UploadBench bench, int node, ReplicatedShard shard)
    {
        var archiver = await bench.StartAsync(node);
        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(CancellationToken.None);
        return archiver;
    }
}
