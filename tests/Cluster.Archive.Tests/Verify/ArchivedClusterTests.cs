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
}
