using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Cluster.Storage;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Host;

public sealed class FailedLogTests : PartTestKit
{
    public FailedLogTests() => Lead();

    [Fact]
    public void A_change_of_voters_gets_a_reply_when_the_log_has_just_failed()
    {
        FailLog();
        Node.Services.Router.QueueOf(0).Attach(static () => { });
        Node.Services.Router.QueueOf(0).Submit(Batch(CommandKind.RemoveVoter, Third.ToByteArray(bigEndian: true)));

        Assert.Throws<StorageFailedException>(() => Parts.Intake.Drain(Now));

        Assert.Contains("MISCONF", Assert.Single(Replies));
    }

    [Fact]
    public void A_slot_request_gets_a_reply_when_the_log_has_just_failed()
    {
        FailLog();

        Assert.Throws<StorageFailedException>(() => Parts.Slots.Serve(new DropSlot("feed"), Node, Now));

        Assert.Equal(SlotVerdict.NotLeader, Assert.Single(Node.Mailbox.OfType<SlotAnswer>()).Verdict);
    }

    [Fact]
    public void A_topology_proposal_gets_a_reply_when_the_log_has_just_failed()
    {
        var meta = new MetaRequests(Node.Services.Hybrid, Node.Services.Settings);
        meta.Attach(Store, Core);
        meta.BeginLeading(Core.Term, Now);
        FailLog();

        Assert.Throws<StorageFailedException>(() => meta.Propose(new ProposeTopology(Lsn.None, new byte[1], "tag"), Node, Now));

        Assert.Contains(new TopologyProposed(TopologyProposal.NotLeader, Lsn.None, "tag"), Node.Mailbox);
    }

    [Fact]
    public void Batches_behind_a_large_write_go_to_the_next_leader_when_the_log_has_just_failed()
    {
        var large = Batch(CommandKind.Set, "key"u8, new byte[Node.Services.Settings.LargeBatchBytes]);
        large.Session = new ConnectionSession();
        var last = Batch(CommandKind.Get, "key"u8);
        Node.Services.Router.QueueOf(0).Attach(static () => { });
        foreach (var batch in (CommandBatch[])[large, Batch(CommandKind.RemoveVoter, Third.ToByteArray(bigEndian: true)), last])
            Node.Services.Router.QueueOf(0).Submit(batch);
        Parts.Intake.Drain(Now);
        FailLog();

        Assert.Throws<StorageFailedException>(() => Parts.Intake.Receive(Second, new ArgumentsHeld(large.Stamp), Now));
        Parts.Intake.Close();
        Follow(Second);

        Assert.Same(last, Node.LastSent<ForwardRequest>().Batch);
    }

    private void FailLog()
    {
        var files = (SimulatedFileLayer)Node.Local.Options.Environment.Files;
        files.Fault = operation =>
            operation.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", operation.Path, 5) : null;
        Core.LeaderAppended(Store.AppendNoOp(Core.Term, timestamp: 1), Now);
        Store.RequestFlush();
    }
}
