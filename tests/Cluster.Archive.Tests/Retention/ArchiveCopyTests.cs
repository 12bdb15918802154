using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Retention;

public sealed class ArchiveCopyTests : IDisposable
{
    private readonly string _spool = Directory.CreateTempSubdirectory("copy-").FullName;

    public void Dispose() => Directory.Delete(_spool, recursive: true);

    [Fact]
    public async Task A_copy_that_fails_at_any_put_leaves_no_side_object_without_its_content_and_is_finished_by_the_next()
    {
        await using UploadBench old = new(), next = new() { Place = new("elsewhere", ReplicatedShard.Cluster, 1) };
        using var shard = new ReplicatedShard(7);
        var archiver = await old.StartAsync(0);
        for (var round = 0; round < 4; round++)
        {
            shard.Write(40);
            await old.CatchUpAsync(archiver, shard);
        }

        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        var own = old.Store.Objects.Count;
        old.Store.Place(ArchiveNames.Root("backup", Guid.NewGuid(), 0) + ArchiveNames.Info(1), [1]);
        var copy = CopyOf(old, next);
        for (var done = 0; done < own; done++)
        {
            var puts = 0;
            next.Store.Fault = (operation, _) =>
                operation == "put" && Interlocked.Increment(ref puts) > 1 ? StoreFault.Denied : StoreFault.None;
            await Record.ExceptionAsync(() => copy.RunAsync(budget: null, default));
            var catalog = await ArchiveCatalog.ReadAsync(next.Store, next.Place, ArchiveBench.Retries);
            Assert.DoesNotContain(catalog.Findings, static finding => finding.Kind == ArchiveFindingKind.Missing);
        }

        next.Store.Fault = null;
        Assert.Equal(0, await copy.RunAsync(budget: null, default));
        Assert.Equal(own, next.Store.Objects.Count);
        Assert.Empty(Directory.GetFiles(_spool));
        await next.AssertRestoredAsync(shard);
    }

    private ArchiveCopy CopyOf(UploadBench from, UploadBench to) => new(
        new(from.Store, from.Place.Prefix), new(to.Store, to.Place.Prefix), [ReplicatedShard.Cluster], _spool, ArchiveBench.Retries);
}
