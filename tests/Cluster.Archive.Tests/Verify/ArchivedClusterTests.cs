using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Verify;

public sealed class ArchivedClusterTests
{
    [Theory]
    [InlineData(true, null, "restored")]
    [InlineData(true, 50, "old")]
    [InlineData(true, 95, "restored")]
    [InlineData(false, null, null)]
    public void A_restored_cluster_is_the_default_only_if_it_says_that_it_replaces_the_old_one(bool says, int? target, string? expected)
    {
        var old = new ArchivedCluster(Guid.NewGuid(), null, At(0), At(90));
        var info = new ArchiveInfo
        {
            Sequence = 1, ClusterId = Guid.NewGuid(), Generation = 0, ShardCount = 1, CreatedAt = 0, HashSlots = [],
            Settings = new Dictionary<string, string>
            {
                [ArchiveInfo.RestoredFromKey] = $"{old.Id}", [ArchiveInfo.ReplacesKey] = says ? $"{old.Id}" : "",
            },
        };
        var chosen = ArchivedCluster.Choose([old, new(info.ClusterId, info, At(100), At(1000))], At(target));
        Assert.Equal(expected, chosen is null ? null : chosen == old ? "old" : "restored");

        static DateTimeOffset? At(int? minute) => DateTimeOffset.UnixEpoch + minute * TimeSpan.FromMinutes(1);
    }

    [Fact]
    public async Task A_copy_to_another_store_does_not_change_which_cluster_a_moment_belongs_to()
    {
        const long Minute = 60_000_000;
        var (old, restored) = (Guid.NewGuid(), Guid.NewGuid());
        var store = new MemoryObjectStore { Clock = TimeProvider.System };
        await CopyAsync(old, 0, 90, []);
        await CopyAsync(restored, 100, 1000, new() { [ArchiveInfo.RestoredFromKey] = $"{old}", [ArchiveInfo.ReplacesKey] = $"{old}" });

        var all = await ArchivedCluster.ReadAsync(store, await ArchiveRoots.FindAsync(store, ""), ArchiveBench.Retries, default);

        Assert.Equal(old, ArchivedCluster.Choose(all, DateTimeOffset.UnixEpoch.AddMinutes(50))!.Id);
        Assert.Equal(restored, ArchivedCluster.Choose(all, DateTimeOffset.UnixEpoch.AddMinutes(500))!.Id);

        async Task CopyAsync(Guid cluster, int first, int last, Dictionary<string, string> settings)
        {
            var info = new ArchiveInfo
            {
                Sequence = 1, ClusterId = cluster, Generation = 0, ShardCount = 1, CreatedAt = first * Minute, HashSlots = [],
                Settings = settings,
            };
            var lease = new ArchiveLeaseDocument
            {
                Node = cluster, Process = Guid.Empty, Renewal = 1, DurationMs = 1, RenewedAt = last * Minute, Heads = [],
            };
            var root = ArchiveNames.Root("", cluster, 0);
            await store.PutAsync(root + info.Name, ObjectContent.FromBytes(info.Encode()), PutCondition.None);
            await store.PutAsync(root + lease.Name, ObjectContent.FromBytes(lease.Encode()), PutCondition.None);
        }
    }
}
