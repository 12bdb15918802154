using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Finding;
using Cluster.Storage.Records;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Finding;

public class KeyFinderTests
{
    [Fact]
    public void A_flush_begins_with_its_first_record_in_any_shard()
    {
        FoundChange[] changes =
        [
            Flush(0, 1_000), Flush(1, 1_001), // an earlier one
            Flush(1, 60_000_000), Flush(0, 60_000_020), Flush(2, 60_000_500),
        ];
        Assert.Equal(60_000_000, StartOfLast(changes));
        Assert.Equal(1_000, StartOfLast(changes[..2]));
    }

    [Fact]
    public void Two_flushes_in_quick_succession_are_distinguished() =>
        Assert.Equal(2_000, StartOfLast(Flush(0, 1_000), Flush(1, 1_001), Flush(0, 2_000), Flush(1, 2_001)));

    [Fact]
    public void The_last_change_of_a_key_leaves_out_its_earlier_changes() => Assert.Equal(
        2_000, StartOfLast(Change(0, 1_000, ArchivedChangeKind.Delete, "delete"), Change(0, 2_000, ArchivedChangeKind.Delete, "delete")));

    [Fact]
    public void A_run_of_deletions_ends_at_a_pause_or_a_write()
    {
        Assert.Equal(5_000_000, StartOfLast(Matches(0, 1_000, "delete"), Matches(1, 5_000_000, "delete"), Matches(0, 5_000_900, "delete")));
        Assert.Equal(3_000, StartOfLast(Matches(0, 1_000, "delete"), Matches(1, 2_000, "set"), Matches(0, 3_000, "delete")));
    }

    [Theory]
    [InlineData("user:7", "--keys user:7 --db 2")]
    [InlineData("it's [a]*", @"--keys 'it'\''s \[a]\*' --db 2")]
    [InlineData("a\nb", @"--keys $'a\u000ab' --db 2")]
    public void An_undo_of_one_key_names_only_that_key(string key, string expected)
    {
        using var finder = new OneKeyFinder(key, database: 2);
        Assert.Equal(expected, finder.UndoOptions(Flush(0, 1)));
    }

    private static long StartOfLast(params FoundChange[] changes)
    {
        using var finder = new FlushFinder(named: null, wantsSwaps: false);
        return changes[finder.Mistake([.. changes])][0].First.Time;
    }

    private static FoundChange Flush(int shard, long time) => Change(shard, time, ArchivedChangeKind.FlushAll, "flushall");

    private static FoundChange Matches(int shard, long time, string name) => Change(shard, time, ArchivedChangeKind.Operations, name);

    private static FoundChange Change(int shard, long time, ArchivedChangeKind kind, string name) =>
        new(new(shard, new Lsn(time), time, kind, 0, 0), name, name);
}
