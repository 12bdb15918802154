using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class StoreTrialTests
{
    [Theory]
    [InlineData("put", ".tail")]
    [InlineData("put", ".lease")]
    [InlineData("find", "")]
    [InlineData("open", "")]
    [InlineData("list", "")]
    [InlineData("delete", "")]
    public async Task A_store_that_denies_one_kind_of_request_fails(string denied, string suffix)
    {
        var store = new MemoryObjectStore
        {
            Fault = (operation, name) =>
                operation == denied && name.EndsWith(suffix, StringComparison.Ordinal) ? StoreFault.Denied : StoreFault.None,
        };
        await using var trial = new StoreTrial(store, "shop", ArchiveBench.Retries);

        var failure = await Assert.ThrowsAsync<ObjectStoreException>(() => trial.RunAsync(default));

        Assert.Equal(ObjectStoreProblem.Denied, failure.Problem);
        Assert.Equal(denied == "delete" ? 1 : 0, store.Objects.Count);
    }

    [Fact]
    public async Task A_store_that_is_known_to_deny_deletes_passes_and_keeps_nothing_that_looks_like_a_cluster()
    {
        var store = new MemoryObjectStore
        {
            Protections = StoreProtections.All with { DeniesDeletes = true },
            Fault = static (operation, _) => operation == "delete" ? StoreFault.Denied : StoreFault.None,
        };
        await using var trial = new StoreTrial(store, "shop", ArchiveBench.Retries);

        await trial.RunAsync(default);

        Assert.Empty(await ArchiveRoots.FindAsync(store, "shop"));
    }

    [Fact]
    public async Task A_mark_shows_only_in_the_same_store_and_ends_with_its_trial()
    {
        var (store, id) = (new MemoryObjectStore(), Guid.NewGuid());
        await using var same = new StoreTrial(store, "shop", ArchiveBench.Retries);
        await using var other = new StoreTrial(new MemoryObjectStore(), "shop", ArchiveBench.Retries);
        await using (var first = new StoreTrial(store, "shop", ArchiveBench.Retries))
        {
            await first.RunAsync(default);
            await first.LeaveMarkAsync(id, default);
            Assert.True(await same.HasMarkAsync(id, default));
            Assert.False(await other.HasMarkAsync(id, default));
        }

        Assert.Empty(store.Objects);
    }
}
