using Cluster.Actors.Shards;
using Cluster.Storage;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class EndOfLeadershipTests : PartTestKit
{
    public EndOfLeadershipTests() => Lead();

    [Fact]
    public void A_change_of_voters_gets_a_reply_when_the_log_has_just_failed()
    {
        var files = (SimulatedFileLayer)Node.Local.Options.Environment.Files;
        files.Fault = operation =>
            operation.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", operation.Path, 5) : null;
        Core.LeaderAppended(Store.AppendNoOp(Core.Term, timestamp: 1), Now);
        Store.RequestFlush();
        Node.Services.Router.QueueOf(0).Attach(static () => { });
        Node.Services.Router.QueueOf(0).Submit(Batch(CommandKind.RemoveVoter, Third.ToByteArray(bigEndian: true)));

        Assert.Throws<StorageFailedException>(() => Parts.Intake.Drain(Now));

        Assert.Contains("MISCONF", Assert.Single(Replies));
    }

    [Fact]
    public void A_leaving_node_declines_leadership_as_soon_as_it_stops_leading()
    {
        Parts.Status.NodeLeaves(Now);
        Assert.Equal(ShardState.Leading, Node.LastSent<ReplicaStatusMessage>().State);

        Follow(Second);

        Assert.Equal(ShardState.Stopping, Node.LastSent<ReplicaStatusMessage>().State);
    }
}
