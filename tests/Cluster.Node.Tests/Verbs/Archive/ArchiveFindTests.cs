using Cluster.Node.Verbs.Archive;
using Cluster.Storage;
using Cluster.Storage.Archive.Restore;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

public class ArchiveFindTests
{
    [Fact]
    public void The_moment_before_a_flush_precedes_its_record_in_every_shard()
    {
        ArchivedChange[] changes =
        [
            Flush(0, 1_000), Flush(1, 1_001), // an earlier one
            Flush(1, 60_000_000), Flush(0, 60_000_020), Flush(2, 60_000_500),
        ];
        Assert.Equal(59_999_999, ArchiveFindVerb.MomentBefore(changes));
        Assert.Equal(999, ArchiveFindVerb.MomentBefore(changes[..2]));
    }

    [Fact]
    public void Two_flushes_in_quick_succession_are_distinguished() =>
        Assert.Equal(1_999, ArchiveFindVerb.MomentBefore([Flush(0, 1_000), Flush(1, 1_001), Flush(0, 2_000), Flush(1, 2_001)]));

    [Fact]
    public void The_moment_before_the_last_change_of_a_key_keeps_its_earlier_changes() =>
        Assert.Equal(1_999,
            ArchiveFindVerb.MomentBefore([new ArchivedChange(0, new Lsn(1), 1_000, ArchivedChangeKind.Set, 1, 0),
                new ArchivedChange(0, new Lsn(2), 2_000, ArchivedChangeKind.Delete, 0, 0)]));

    private static ArchivedChange Flush(int shard, long time) => new(shard, new Lsn(time), time, ArchivedChangeKind.FlushAll, 0, 0);
}
