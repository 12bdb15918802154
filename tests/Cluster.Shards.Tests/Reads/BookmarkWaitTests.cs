using System.Runtime.InteropServices;
using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Reads;

public sealed class BookmarkWaitTests : PartTestKit
{
    [Fact]
    public void A_commit_releases_only_the_bookmarks_that_it_covers()
    {
        Wait(lsn: 2, term: 1);
        Wait(lsn: 1, term: 1);
        CommitRecord(term: 1);
        Parts.Reads.Bookmarks.Settle(Now);
        Assert.Equal(["OK"], Replies);
        Assert.True(Parts.Reads.Bookmarks.HasWaiting);
    }

    [Fact]
    public void A_waiting_bookmark_is_lost_when_a_later_term_commits_before_it()
    {
        Wait(lsn: 9, term: 1);
        CommitRecord(term: 2);
        Parts.Reads.Bookmarks.Settle(Now);
        Assert.StartsWith("BOOKMARKLOST", Assert.Single(Replies));
    }

    [Fact]
    public void Waiters_are_bounded_and_a_timeout_frees_their_places()
    {
        for (int i = 0; i <= Bookmarks.WaitersMax; i++) Wait(lsn: long.MaxValue, term: 1);
        Assert.StartsWith("TRYAGAIN too many", Assert.Single(Replies));
        Parts.Reads.Bookmarks.Settle(Now + 1_000);
        Assert.Equal(Bookmarks.WaitersMax + 1, Replies.Count);
        Assert.False(Parts.Reads.Bookmarks.HasWaiting);
    }

    private void Wait(long lsn, long term) =>
        Parts.Reads.Bookmarks.Wait(Batch(CommandKind.WaitBookmark, MemoryMarshal.AsBytes<long>([lsn, term, 1_000])), Now);
}
