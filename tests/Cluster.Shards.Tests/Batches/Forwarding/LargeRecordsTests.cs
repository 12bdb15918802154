using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

public sealed class LargeRecordsTests
{
    private readonly LargeRecords _records = new(largeBytes: 100);

    [Fact]
    public void A_replica_that_missed_several_values_waits_only_for_the_first()
    {
        Append(1);
        Append(2);
        Assert.Equal(8, References(ManualNode.Second, 1));
        Append(3);

        Assert.Equal(1, References(ManualNode.Second, 2));
        Assert.Equal(8, References(ManualNode.Second, 3));
        Assert.Equal(8, References(ManualNode.Third, 2));
    }

    private void Append(long lsn)
    {
        var batch = CommandBatch.Rent();
        batch.Arguments[batch.Add(CommandKind.Set, "key"u8, new byte[100])].AppendedLsn = lsn;
        _records.Note(batch, 0, 1);
    }

    private int References(Guid replica, long lsn) =>
        Enumerable.Range(0, 20).Count(_ => _records.Refer(replica, new Lsn(lsn), new byte[150]) is not null);
}
