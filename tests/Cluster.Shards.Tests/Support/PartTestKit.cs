using Cluster.Shards.Host;
using Cluster.Shards.Replica;
using Cluster.Storage.Store;
using Xunit;

namespace Cluster.Shards.Tests.Support;

/// <summary>The parts of one replica on a <see cref="ManualNode"/>. A test calls a part directly and then ends the turn.</summary>
public abstract class PartTestKit : IDisposable, IBatchOwner
{
    private protected static readonly Guid Self = ManualNode.Self, Second = ManualNode.Second, Third = ManualNode.Third;

    private protected PartTestKit(ShardSettings? settings = null, long walKeepBytes = 1L << 30, TimeSpan? skewMax = null)
    {
        Node = new ManualNode(settings, walKeepBytes, skewMax);
        var opening = Node.Local.OpenAsync();
        Node.RunDiskWork();
        Assert.True(opening.IsCompletedSuccessfully, $"{opening.Exception}");
        Node.Local.TryAttach(Node);
        Core = ReplicaParts.StartCore(Node.Services, Node.Local, Now);
        var context = new ReplicaContext(0, Node.Services, Store, Core, Node, Node);
        var proxy = new ShardProxy(Node.Services, Node.Local, Node);
        Leadership = context.Leadership;
        Parts = new ReplicaParts(
            context, Node.Services, Node.Local, proxy, meta: null, now => Effects!.Announce(now), now => Effects!.ExecuteAll(now));
        Effects = new EffectExecutor(context, Parts, Node.Local, proxy, meta: null, observer: null);
    }

    private protected ManualNode Node { get; }

    private protected ReplicaParts Parts { get; }

    private protected Leadership Leadership { get; }

    private protected BatchScheduler Scheduler => Parts.Term!.Scheduler;

    private protected EffectExecutor Effects { get; }

    private protected ReplicaCore Core { get; }

    private protected ShardStore Store => Node.Local.Store;

    protected long Now => Node.Now;

    /// <summary>The first reply of each completed batch.</summary>
    protected List<string> Replies { get; } = [];

    /// <summary>What the parts have posted, up to the last <see cref="EndTurn"/>.</summary>
    protected List<object> Posted { get; } = [];

    void IBatchOwner.Completed(CommandBatch batch) => Replies.Add(TestClient.Text(batch, 0));

    public void Dispose()
    {
        Node.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected CommandBatch Batch(
        CommandKind kind, ReadOnlySpan<byte> key = default, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        var batch = CommandBatch.Rent();
        batch.Add(kind, key, value, flags);
        batch.Owner = this;
        batch.Progress.SubmittedAt = Now;
        return batch;
    }

    /// <summary>Also completes the saves and flushes that the turn started.</summary>
    protected void EndTurn()
    {
        Parts.Execution.BeginTurn();
        Effects.Announce(Now);
        Effects.Settle(Now);
        while (Node.Mailbox.TryDequeue(out object? message))
        {
            if (message is StateSaved saved) Core.StatePersisted(saved.State, Now);
            else if (message is FlushMoved) Core.FlushedThrough(Node.Local.TakeFlushed(), Now);
            else Posted.Add(message);
            Effects.Settle(Now);
        }
    }

    protected void Lead()
    {
        Node.Advance(seconds: 5);
        Core.Tick(Now);
        for (int round = 0; round < 2; round++)
        {
            EndTurn();
            var asked = Node.LastSent<VoteRequest>();
            var vote = new VoteReply { PreVote = asked.PreVote, Term = asked.Term, Incarnation = 1, Round = asked.Round, Granted = true };
            Core.Receive(Second, vote, Now);
        }

        Commit();
        Assert.True(Core.CanAppend);
    }

    /// <summary>Both followers confirm the leadership, have the whole log, and wait for more.</summary>
    protected void Commit()
    {
        EndTurn();
        Core.LinkRestored(Second, Now);
        EndTurn();
        var pull = new Pull
        {
            Number = Node.Sent.Count,
            Term = Core.Term,
            Incarnation = 1,
            After = Core.Last,
            AfterTerm = Core.Term,
            Applied = Core.Last,
            Durable = Core.Last,
            DurableTerm = Core.Term,
            MaxBytes = 1 << 16,
            WaitMicros = 300_000,
            Echo = Node.LastSent<LeaderNotice>().SentAt,
        };
        Core.Receive(Second, pull, Now);
        Core.Receive(Third, pull, Now);
        EndTurn();
    }

    /// <summary>That node leads the next term.</summary>
    protected void Follow(Guid leader)
    {
        Core.Receive(leader, new LeaderNotice { Term = new Term(Core.Term.Value + 1), SentAt = 1 }, Now);
        EndTurn();
    }

    /// <summary>Appends and commits a record without the core.</summary>
    protected void CommitRecord(long term) => Store.AdvanceCommit(Store.AppendNoOp(new Term(term), timestamp: 1));
}
