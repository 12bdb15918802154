namespace Cluster.Buckets.Tests.Replication;

/// <summary>The primary stops while a replica has only a part of a transfer, and another replica that is behind takes over.</summary>
public class FailoverTests : BucketTest
{
    private readonly Bucket _successor;
    private readonly Bucket _replica;

    public FailoverTests()
    {
        using var primary = Open();
        (_successor, _replica) = (Open("successor"), Open("replica"));
        primary.Insert(Doc(0));
        CatchUp(primary, _replica);
        primary.Insert(Doc(1));
        CatchUp(primary, _successor);
        foreach (var document in Docs(2, 20, 9000)) primary.Insert(document);
        Apply(_replica, primary.ReadReplicationBatch(_replica.ReplicationCursor, 200_000)!);
        Assert.InRange(_replica.ReplicationCursor.PartSequence, 10, 20);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 1 << 20)]
    [InlineData(true, 1)]
    [InlineData(true, 1 << 20)]
    public void A_flush_of_the_successor_succeeds_only_when_the_replica_has_its_state(bool promoted, int batchBytes)
    {
        if (promoted) _successor.Promote();
        _successor.SetReplicationCallback(batch => Apply(_replica, batch), NoTimers with { MaxBatchBytes = batchBytes });
        if (_successor.Flush() != ReplicationResult.Ok) Assert.Equal(ReplicationResult.Ok, _successor.Flush());
        AssertSamePages(_successor, _replica);
    }

    [Fact]
    public void By_cursor_the_replica_continues_after_it_is_reopened_as_the_error_advises()
    {
        _successor.Promote();
        Assert.Contains("reopen the replica", Fails(BucketError.OtherGeneration, () => CatchUp(_successor, _replica)).Message);
        _replica.Dispose();
        var reopened = Open("replica");
        CatchUp(_successor, reopened);
        AssertSamePages(_successor, reopened);
    }
}
