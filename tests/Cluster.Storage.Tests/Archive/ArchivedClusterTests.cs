using Cluster.Storage.Archive.Verify;
using Xunit;

namespace Cluster.Storage.Tests.Archive;

public sealed class ArchivedClusterTests
{
    /// <summary>The restored cluster has written from minute 100 to minute 1000.</summary>
    [Theory]
    [InlineData(90, true, null, "restored")]
    [InlineData(90, true, 50, "old")]
    [InlineData(90, true, 95, "restored")]
    [InlineData(130, true, null, "restored")]
    [InlineData(500, true, null, null)]
    [InlineData(1000, true, null, null)]
    [InlineData(90, false, null, null)]
    public void Only_a_restore_of_a_cluster_that_has_ended_replaces_it(int oldEnd, bool isItsRestore, int? target, string? expected)
    {
        var old = new ArchivedCluster(Guid.NewGuid(), null, At(0), At(oldEnd));
        var restored = new ArchivedCluster(Guid.NewGuid(), isItsRestore ? old.Id : Guid.NewGuid(), At(100), At(1000));
        var chosen = ArchivedCluster.Choose([old, restored], At(target));
        Assert.Equal(expected, chosen is null ? null : chosen == old ? "old" : "restored");
        Assert.Equal(expected is not null, restored.Predecessors([old, restored]).Any());

        static DateTimeOffset? At(int? minute) => DateTimeOffset.UnixEpoch + minute * TimeSpan.FromMinutes(1);
    }
}
