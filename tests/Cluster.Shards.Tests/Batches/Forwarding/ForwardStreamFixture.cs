using System.Text;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>The two ends of a forward stream. The test controls the wire between them.</summary>
public abstract class ForwardStreamFixture
{
    private protected static readonly Guid Client = new("00000000-0000-0000-0000-0000000000c1");
    private protected static readonly Guid Leader = new("00000000-0000-0000-0000-00000000000a");
    private protected static readonly Guid Other = new("00000000-0000-0000-0000-00000000000b");

    private protected Wire Link { get; } = new();
    private protected Owner Caller { get; } = new();
    private protected ForwardSender Sender { get; }
    private protected ForwardReceiver Receiver { get; } = new();
    private protected List<string> Applied { get; } = [];
    private readonly HybridClock _clock = new(TimeProvider.System);
    private readonly ShardQueue _queue = new(3, batchesMax: 1, bytesMax: 1, TimeProvider.System);

    /// <summary>What the asked node says about leadership when it does not accept.</summary>
    private protected (long Term, Guid Leader) Known { get; set; } = (1, Leader);

    protected ForwardStreamFixture()
    {
        Sender = new ForwardSender(3, Client, Link, new ShardSettings(), firstStream: 100, TimeProvider.System);
        Sender.SetReplicas([Client, Leader, Other]);
    }

    /// <summary>The leader of term 1 takes a write of "a" and does not answer yet.</summary>
    private protected ForwardRequest AcceptWrite()
    {
        Leads(Leader, 1);
        Enqueue("a", CommandKind.Set, Caller, new ConnectionSession());
        var request = Copy(Link.Sent[0].Message);
        long number = request.Number;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, request.Stream, request.Term, ref number));
        Link.Sent.Clear();
        return request;
    }

    /// <summary>The receiver begins to lead, and the sender learns of it at <paramref name="now"/> (µs).</summary>
    private protected void Leads(Guid leader, long term, long now = 0)
    {
        Receiver.BeginLeading(term);
        Sender.LeaderIs(leader, term, now);
    }

    private protected void BeginLeadershipTransfer()
    {
        Receiver.StopLeading();
        Tell(ForwardOutcome.Moving);
    }

    /// <summary>The leader's notice to the senders of streams.</summary>
    private protected void Tell(ForwardOutcome outcome)
    {
        var says = new Wire();
        Receiver.NotifySenders(outcome, 3, Leader, says);
        if (says.Sent.Count == 0)
            says.Sent.Add((Client, new ForwardReply(((ForwardRequest)Link.Sent[0].Message).Stream, 1, outcome, 1, Leader, null, default)));
        foreach (var (_, message) in says.Sent) Sender.Receive(Leader, (ForwardReply)message, now: 0);
    }

    private protected void Submit(params string[] keys)
    {
        foreach (string key in keys) Enqueue(key, CommandKind.Set, Caller);
    }

    private protected void SubmitRead(string key, Owner owner) => Enqueue(key, CommandKind.Get, owner);

    private protected void Enqueue(string key, CommandKind kind, Owner owner, ConnectionSession? session = null)
    {
        var batch = CommandBatch.Rent();
        batch.Owner = owner;
        batch.Session = session;
        batch.Add(kind, Encoding.ASCII.GetBytes(key), kind == CommandKind.Set ? "v"u8 : default);
        Assert.True(batch.Attempt.TryAdmit(_queue, _clock));
        Sender.Enqueue(batch);
    }

    /// <summary>Everything that is on the wire, and what that causes, reaches a node that judges by <see cref="Receiver"/>.</summary>
    private protected void DeliverAll()
    {
        while (Link.Sent.Count > 0)
        {
            var (to, message) = Link.Sent[0];
            Link.Sent.RemoveAt(0);
            var request = (ForwardRequest)message;
            long number = request.Number;
            var verdict = Receiver.Judge(Client, request.Stream, request.Term, ref number, request.IsCheck);
            if (verdict == ForwardVerdict.Accept)
            {
                var there = CommandBatch.Rent();
                var bytes = new byte[request.Batch.Codec.CommandsBytes];
                request.Batch.Codec.WriteCommands(bytes);
                there.Codec.ReadCommands(bytes);
                if (there.HasWrite) Applied.Add(Encoding.ASCII.GetString(there.Key(0)));
                for (int i = 0; i < there.Count; i++) there.Replies.SetOk(i);
                bytes = new byte[there.Codec.RepliesBytes];
                there.Codec.WriteReplies(bytes);
                Sender.Receive(
                    to, new ForwardReply(request.Stream, request.Number, ForwardOutcome.Answered, request.Term, to, null, bytes), now: 0);
            }
            else if (verdict != ForwardVerdict.Duplicate)
            {
                var outcome = verdict == ForwardVerdict.Stale ? ForwardOutcome.Stale : ForwardOutcome.Refused;
                Sender.Receive(to, new ForwardReply(request.Stream, number, outcome, Known.Term, Known.Leader, null, default), now: 0);
            }
        }
    }

    private protected static ForwardRequest Copy(IShardMessage message)
    {
        var request = (ForwardRequest)message;
        var batch = CommandBatch.Rent();
        var bytes = new byte[request.Batch.Codec.CommandsBytes];
        request.Batch.Codec.WriteCommands(bytes);
        batch.Codec.ReadCommands(bytes);
        return new ForwardRequest(request.Stream, request.Number, request.Term, batch);
    }

    private protected sealed class Wire : IShardPeers
    {
        public List<(Guid To, IShardMessage Message)> Sent { get; } = [];

        public void Send(Guid to, int shard, IShardMessage message) => Sent.Add((to, message));
    }

    private protected sealed class Owner : IBatchOwner
    {
        public List<string> Completed { get; } = [];

        void IBatchOwner.Completed(CommandBatch batch)
        {
            string reply = batch.ReplyTo(0).Kind == ReplyKind.Ok ? "OK" : Encoding.ASCII.GetString(batch.ReplyBytes(0));
            Completed.Add($"{Encoding.ASCII.GetString(batch.Key(0))}={reply}");
        }
    }
}
