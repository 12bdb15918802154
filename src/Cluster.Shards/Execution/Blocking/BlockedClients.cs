using Cluster.Commands.SortedSets;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Execution.Blocking;

/// <summary>
/// The blocking commands of this node's clients at one shard (docs/design/blocking.md). It keeps each client's batch, and sends tries in
/// its place. Like the forwarding state it outlives replicas. Times are monotonic µs. This file has the dealings with the leader.
/// </summary>
internal sealed partial class BlockedClients(int shard, ShardServices services, ForwardSender sender, IShardMailbox mailbox) : IBatchOwner
{
    /// <summary>So that thousands of waiters cannot crowd out other commands after a failover.</summary>
    private const int RetriesInFlightMax = 128;

    /// <summary>The pause after a try or a check has failed.</summary>
    private const long PauseMicros = 50_000;

    /// <summary>How often another node's leader is asked whether it knows the waiters. It matters only if its notice was lost.</summary>
    private const long CheckMicros = 15_000_000;

    private readonly ShardQueue? _queue = services.QueueOf(shard);
    private readonly MonotonicClock _clock = new(services.Time);
    private readonly Dictionary<long, BlockedCall> _calls = [];
    private readonly SortedSet<BlockedCall> _deadlines =
        new(Comparer<BlockedCall>.Create(static (left, right) => (left.Deadline, left.Id).CompareTo((right.Deadline, right.Id))));

    /// <summary>Calls whose turn it is. An entry of these two queues counts only while its call is due.</summary>
    private readonly Queue<BlockedCall> _woken = new();

    /// <summary>Calls that the leader may not know.</summary>
    private readonly Queue<BlockedCall> _unregistered = new();

    private readonly List<long> _left = [];

    /// <summary>Ids grow across restarts, so that a leader does not take a waiter for one of an earlier process.</summary>
    private long _lastId = services.FirstForwardStream();

    private Guid? _leader;
    private long _epoch;
    private int _retries;
    private long _pausedUntil;
    private long _checkAt;
    private bool _isChecking;
    private bool _hasWithdrawn;
    private bool _hasMoved;

    /// <summary>Not null while this node leads.</summary>
    public WaitLines? Lines { get; set; }

    /// <summary>Whether <see cref="TryTake"/> has more to do than to pass on the clients' batches.</summary>
    public bool HasWork => _queue?.HasInterrupted == true || (_calls.Count > 0 && (NextQueue() is not null || IsCheckDue()));

    public long DueAt
    {
        get
        {
            long due = Lines?.DueAt ?? long.MaxValue;
            if (_calls.Count == 0) return due;
            if (_deadlines.Min is { } first) due = Math.Min(due, first.Deadline);
            if (_pausedUntil > 0) return Math.Min(due, _pausedUntil);
            return NeedsChecks ? Math.Min(due, _checkAt) : due;
        }
    }

    private bool NeedsChecks => Lines is null && !_isChecking;

    /// <summary>Takes the next batch for the shard. Tries come first, so a local waiter is served right after the push.</summary>
    public bool TryTake(out CommandBatch batch)
    {
        while (_queue!.TryTakeInterrupted(out var ended)) Interrupt(ended);
        if (_calls.Count > 0 && TryTakeOwn(out batch)) return true;
        while (_queue.TryTake(out batch))
        {
            if (batch.Blocked is not { } call) return true;
            if (_calls.Count == 0) _checkAt = _clock.Now + CheckMicros;
            call.Begin(this, batch, ++_lastId);
            _calls.Add(call.Id, call);
            if (call.IsWaiting && call.Deadline != long.MaxValue && call.Tries > 0) _deadlines.Add(call);
            if (call.EndedBy is WaitEnd.None or WaitEnd.Timeout)
            {
                batch = BeginTry(call);
                return true;
            }

            Conclude(call);
        }

        return false;
    }

    /// <summary>Sees every message of the shard. Returns true if it concerns only waiters.</summary>
    public bool Receive(object message)
    {
        switch (message)
        {
            case ShardInbound { Message: WaitersWoken woken }:
                if (woken.Ids.Length == 0) _checkAt = 0;
                Wake(woken.Ids);
                return true;
            case ShardInbound { Message: WaitersLeft left } inbound:
                foreach (long id in left.Ids) Lines?.Leave(inbound.From, id);
                return true;
            case PeerBroken broken:
                Lines?.Forget(broken.Node);
                return false;
            case PeerUp up when up.Node == _leader:
                _checkAt = 0;
                return false;
            default:
                return false;
        }
    }

    public void Wake(long[] ids)
    {
        foreach (long id in ids)
        {
            if (_calls.TryGetValue(id, out var call)) Retry(call, _woken);
            else _left.Add(id);
        }
    }

    /// <summary>Ends each turn of the shard.</summary>
    public void Settle()
    {
        if (_calls.Count > 0) SettleCalls(_clock.Now);
        SettleLines();
        if (_calls.Count > 0 && HasWork) mailbox.Post(Contracts.Wake.Instance);
    }

    /// <summary>Takes over the calls of the previous actor. They keep their deadlines and their places in line.</summary>
    public void Inherit()
    {
        while (_queue is not null && _queue.TryInherit(out var call))
        {
            call.Begin(this, call.Batch!, call.Id);
            (call.Epoch, _lastId) = (0, Math.Max(_lastId, call.Id));
            _calls.Add(call.Id, call);
            if (call.Deadline != long.MaxValue) _deadlines.Add(call);
            Retry(call, _unregistered);
        }
    }

    /// <summary>A dropped shard gets no further actor, so the calls that its last one has left follow their keys.</summary>
    public static void PassOn(ShardRouter router, int gone)
    {
        while (router.QueueOf(gone).TryInherit(out var call))
        {
            var (batch, isUnknown) = (call.Batch!, IsUnknown(call.Failed));
            int home = CommandHome.Of(batch, 0, router.Map, gone);

            // WAIT has no keys, and asks about the replicas of this shard.
            bool hasKeys = batch[0].Kind == CommandKind.Call;
            if (isUnknown) batch.Deferral.AdoptReplies(call.Failed!);
            else if (!hasKeys) batch.Replies.SetError(0, ShardErrors.Stopping);
            else if (home == CommandHome.Several) batch.Replies.SetError(0, Rerouting.Parted);
            call.Failed?.Release();
            call.Failed = null;
            if (isUnknown || !hasKeys || home == CommandHome.Several)
            {
                call.MarkDone();
                batch.Complete();
            }
            else router.QueueOf(home).TakeOver(call);
        }
    }

    /// <summary>The actor stops. No try is in flight any more.</summary>
    public void Stop()
    {
        foreach (var call in _calls.Values.ToArray())
        {
            if (services.HasSuccessor() && (_queue!.IsGone || !IsOver(call)))
            {
                _calls.Remove(call.Id);
                _queue.Bequeath(call);
                continue;
            }

            if (IsUnknown(call.Failed)) call.Batch!.Deferral.AdoptReplies(call.Failed!);
            else call.Batch!.Replies.SetError(0, ShardErrors.Stopping);
            Finish(call, mayBeRegistered: true);
        }

        SettleLines();
    }

    /// <summary>Gets a try from the call that owns it, or the reply to a check.</summary>
    void IBatchOwner.Completed(CommandBatch batch)
    {
        if (batch.Owner is BlockedCall call) TryCompleted(call, batch);
        else CheckCompleted(batch);
    }

    private void CheckCompleted(CommandBatch batch)
    {
        _isChecking = false;
        if (batch.ReplyTo(0) is { Kind: ReplyKind.Integer } reply) NoteEpoch(reply.Integer);
        else (_checkAt, _pausedUntil) = (0, _clock.Now + PauseMicros);
        batch.Release();
    }

    private void SettleCalls(long now)
    {
        if (sender.Leader != _leader) (_leader, _checkAt) = (sender.Leader, 0);
        if (_leader is not null) NoteEpoch(WaitLines.FirstEpochOf(sender.Term));
        // In case the wake-up at the seal was lost.
        if (!_hasMoved && (_hasMoved = services.Router.Map[shard].Life >= ShardLife.Retired)) Wake([.. _calls.Keys]);
        if (now >= _pausedUntil) _pausedUntil = 0;
        while (_deadlines.Min is { } call && now >= call.Deadline)
        {
            _deadlines.Remove(call);
            call.HasTimedOut = true;
            Interrupt(call);
        }

        if (_hasWithdrawn) sender.RejectWithdrawn();
        _hasWithdrawn = false;
    }

    private void SettleLines()
    {
        do
        {
            if (_left.Count > 0) SendLeft();
            Lines?.Settle();
        }
        while (_left.Count > 0);
    }

    private void SendLeft()
    {
        if (Lines is { } lines)
        {
            foreach (long id in _left) lines.Leave(services.NodeId, id);
        }
        else if (sender.Leader is { } leader)
        {
            foreach (long[] ids in _left.Chunk(WaiterIds.PerMessageMax)) services.Peers.Send(leader, shard, new WaitersLeft(ids));
        }

        _left.Clear();
    }

    /// <summary>Calls of an earlier epoch are registered again, oldest first.</summary>
    private void NoteEpoch(long epoch)
    {
        if (epoch <= _epoch) return;
        _epoch = epoch;
        foreach (var call in _calls.Values.Where(call => call.Try is null && call.Epoch < epoch).OrderBy(call => call.Ticket))
            if (!call.IsDue) Retry(call, _unregistered);
    }

    /// <summary>Without a leader the check waits in the forwarding queue, which makes the node look for one.</summary>
    private bool IsCheckDue() => NeedsChecks && _pausedUntil == 0 && _clock.Now >= _checkAt;

    private Queue<BlockedCall>? NextQueue() =>
        _retries >= RetriesInFlightMax || _queue!.IsGone ? null
        : _woken.Count > 0 ? _woken
        : _unregistered.Count > 0 && _pausedUntil == 0 && sender.Leader is not null ? _unregistered
        : null;

    private bool TryTakeOwn(out CommandBatch batch)
    {
        SettleLines();
        while (NextQueue() is { } queue)
        {
            var call = queue.Dequeue();
            if (!call.IsWith(this) || call is not { IsDue: true, Try: null } || (IsOver(call) && Conclude(call))) continue;
            if (TryRefuse(call)) continue;
            batch = BeginTry(call);
            return true;
        }

        batch = null!;
        if (_calls.Count == 0 || !IsCheckDue()) return false;
        (_isChecking, _checkAt) = (true, _clock.Now + CheckMicros);
        batch = NewBatch(this);
        batch.Add(CommandKind.CheckWaiters);
        return true;
    }

    private CommandBatch NewBatch(IBatchOwner owner)
    {
        var batch = CommandBatch.Rent();
        (batch.Owner, batch.Shard, batch.Progress.SubmittedAt) = (owner, shard, _clock.Now);
        return batch;
    }
}
