using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

public sealed class BatchExecutorTests : PartTestKit
{
    /// <summary>An APPEND waits for its value on disk, and a GET of the same connection waits behind it.</summary>
    public BatchExecutorTests()
    {
        Lead();
        Scheduler.Execute(Batch(CommandKind.Set, "cold"u8, "a"u8));
        for (int i = 0; i < 20; i++)
        {
            Scheduler.Execute(Batch(CommandKind.Set, "filler"u8, new byte[32 << 10]));
            Commit();
        }

        Replies.Clear();
        Scheduler.Execute(Batch(CommandKind.Append, "cold"u8, "b"u8));
        Scheduler.Execute(Batch(CommandKind.Get, "cold"u8));
        Assert.True(Scheduler.HasHeld);
    }

    [Fact]
    public void A_lane_resumes_in_order_even_if_its_fetches_return_out_of_order()
    {
        DeliverFetchesInReverse();
        Assert.Equal(["2", "ab"], Replies);
        Assert.False(Scheduler.HasUnanswered);
    }

    [Fact]
    public void A_fetch_that_returns_after_the_timeout_appends_nothing()
    {
        var last = Store.LastLsn;
        Scheduler.Advance(Now + 5_000_000);
        DeliverFetchesInReverse();
        Assert.Equal(["TRYAGAIN", "TRYAGAIN"], Replies.Select(reply => reply.Split(' ')[0]));
        Assert.Equal(last, Store.LastLsn);
    }

    private void DeliverFetchesInReverse()
    {
        Node.RunDiskWork();
        EndTurn();
        foreach (var fetch in Posted.OfType<ValueFetch>().Reverse()) Parts.Execution.ValuesFetched(fetch);
        Commit();
        Commit(); // The leadership round of the read.
    }
}
