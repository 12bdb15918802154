using Cluster.Shards.Replica;
using Cluster.Shards.Topology;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution;

/// <summary>The meta shard's requests: topology proposals, leadership checks and subscriptions. They are rare and may allocate.</summary>
internal sealed class MetaRequests(HybridClock hybrid, ShardSettings settings) : ReplicaPart
{
    /// <summary>A topology is logged whole after one delta for this many of its bytes. That bounds the work of opening the store.</summary>
    private const int BytesPerDelta = 256;

    private readonly ReleaseQueue<Waiter> _release = new();
    private readonly List<Waiter> _waiting = [];
    private readonly HashSet<IShardMailbox> _subscribers = [];
    private readonly long _timeoutMicros = (long)settings.WriteTimeout.TotalMicroseconds;
    private ShardStore? _store;
    private ReplicaCore? _core;
    private Term _term;
    private bool _leading;
    private Lsn _published;
    private int _deltas;

    private sealed class Waiter
    {
        public required IShardMailbox ReplyTo { get; init; }

        public required object Tag { get; init; }

        public required long ExpiresAt { get; init; }

        /// <summary>The proposal's record; none for a proof of leadership.</summary>
        public Lsn Lsn { get; init; }
    }

    public bool WantsTicket => _release.WantsTicket;

    public override long DueAt => _waiting.Count > 0 ? _waiting[0].ExpiresAt : long.MaxValue;

    public void Attach(ShardStore store, ReplicaCore core)
    {
        _store = store;
        _core = core;
    }

    public override void Close()
    {
        GiveUpAll();
        _store = null;
        _core = null;
    }

    public void Subscribe(IShardMailbox subscriber)
    {
        _subscribers.Add(subscriber);
        if (_store?.CommittedTopology is { } newest) subscriber.Post(new TopologyRecordCommitted(newest.Lsn, newest.Payload));
    }

    public void Unsubscribe(IShardMailbox subscriber) => _subscribers.Remove(subscriber);

    public void Propose(ProposeTopology proposal, IShardMailbox from, long now)
    {
        if (!_leading || _core?.CanAppend != true)
        {
            from.Post(new TopologyProposed(TopologyProposal.NotLeader, Lsn.None, proposal.Tag));
            return;
        }

        if ((_store!.LastTopology?.Lsn ?? Lsn.None) != proposal.After)
        {
            from.Post(new TopologyProposed(TopologyProposal.Superseded, Lsn.None, proposal.Tag));
            return;
        }

        try
        {
            byte[]? delta = DeltaTo(proposal.Payload.Span);
            var lsn = _store.AppendTopology(_term, _store.Stamp(hybrid), delta ?? proposal.Payload.Span);
            _deltas = delta is null ? 0 : _deltas + 1;
            Add(new Waiter { ReplyTo = from, Tag = proposal.Tag, ExpiresAt = now + _timeoutMicros, Lsn = lsn },
                ReplyDependency.BlindWrite(lsn, CommitPolicy.Quorum));
        }
        catch (StorageFailedException)
        {
            // Nothing was appended, and the failure ends this leadership.
            from.Post(new TopologyProposed(TopologyProposal.NotLeader, Lsn.None, proposal.Tag));
            throw;
        }
    }

    public void Confirm(ConfirmMetaLeadership question, IShardMailbox from, long now)
    {
        if (_leading)
            Add(new Waiter { ReplyTo = from, Tag = question.Tag, ExpiresAt = now + _timeoutMicros }, ReplyDependency.Look(Lsn.None));
        else from.Post(new MetaLeadership(Confirmed: false, question.Tag));
    }

    public override void BeginLeading(Term term, long now)
    {
        _leading = true;
        _term = term;
        _release.CommitAdvanced(_core!.Commit);
    }

    public override void EndLeadership()
    {
        Release();
        GiveUpAll();
    }

    public void TicketTaken(long ticket) => _release.TicketTaken(ticket);

    public void ReadsConfirmed(long ticket) => _release.ReadsConfirmed(ticket);

    public void CommitAdvanced(Lsn commit)
    {
        _release.CommitAdvanced(commit);
        PublishTopology();
    }

    /// <summary>Sends the newest committed topology to the subscribers, once.</summary>
    public void PublishTopology()
    {
        if (_store?.CommittedTopology is not { } newest || newest.Lsn <= _published) return;
        _published = newest.Lsn;
        foreach (var subscriber in _subscribers) subscriber.Post(new TopologyRecordCommitted(newest.Lsn, newest.Payload));
    }

    public void Release()
    {
        while (_release.TryTakeReleased(out var waiter))
        {
            // It has timed out already.
            if (!_waiting.Remove(waiter)) continue;
            waiter.ReplyTo.Post(waiter.Lsn.IsNone
                ? new MetaLeadership(Confirmed: true, waiter.Tag)
                : new TopologyProposed(TopologyProposal.Committed, waiter.Lsn, waiter.Tag));
        }
    }

    public override void Tick(long now)
    {
        while (_waiting.Count > 0 && _waiting[0].ExpiresAt <= now)
        {
            GiveUp(_waiting[0]);
            _waiting.RemoveAt(0);
        }
    }

    /// <summary>A term's first record is whole, so no delta depends on what an earlier leader or a repair has left.</summary>
    private byte[]? DeltaTo(ReadOnlySpan<byte> topology) =>
        _deltas < topology.Length / BytesPerDelta && _store!.LastTopology is { } last && last.Term == _term
            ? ByteDelta.Between(last.Payload.Span, topology)
            : null;

    private void Add(Waiter waiter, in ReplyDependency dependency)
    {
        _waiting.Add(waiter);
        _release.Add(waiter, dependency);
    }

    private void GiveUpAll()
    {
        _leading = false;
        while (_release.TryTakeAny(out _))
        {
        }

        foreach (var waiter in _waiting) GiveUp(waiter);
        _waiting.Clear();
    }

    private void GiveUp(Waiter waiter) => waiter.ReplyTo.Post(
        waiter.Lsn.IsNone
            ? new MetaLeadership(Confirmed: false, waiter.Tag)
            : new TopologyProposed(TopologyProposal.Unknown, waiter.Lsn, waiter.Tag));
}
