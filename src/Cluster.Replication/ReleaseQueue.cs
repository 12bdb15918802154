using System.Diagnostics.CodeAnalysis;

namespace Cluster.Replication;

/// <summary>
/// A leader's replies that wait for their dependencies. An entry waits for the commit LSN, the leader's flush, its policy and a leadership
/// round, in that order. The round must not start before the LSNs are reached (R7).
/// After each step of the core, call Advance, TryTakeImpossible, TicketTaken (if WantsTicket) and TryTakeReleased.
/// Costs O(log n) per entry, without allocation once the arrays have grown. Not thread-safe.
/// </summary>
internal sealed class ReleaseQueue<T>
{
    private readonly record struct Entry(T Item, ReplyDependency Dependency, bool OnlyReads = false);

    private readonly LsnHeap<Entry> _uncommitted = new();
    private readonly LsnHeap<Entry> _unflushed = new();
    private readonly PolicyWaiters<Entry> _unfulfilled = new();
    private readonly Queue<T> _unticketed = new();

    /// <summary>A lease may confirm these in place of a round.</summary>
    private readonly Queue<T> _unticketedReads = new();

    private readonly Queue<(T Item, long Ticket)> _unconfirmed = new();
    private readonly Queue<T> _released = new();
    private Lsn _commit;
    private Lsn _flushed;
    private long _lastTicket;

    public int Count =>
        _uncommitted.Count + _unflushed.Count + _unfulfilled.Count + _unticketed.Count + _unticketedReads.Count + _unconfirmed.Count
        + _released.Count;

    /// <summary>Replies wait for a leadership round that starts now.</summary>
    public bool WantsTicket => _unticketed.Count > 0 || WantsLease;

    /// <summary>Some of them only read.</summary>
    internal bool WantsLease => _unticketedReads.Count > 0;

    public void Add(T item, in ReplyDependency dependency) => Advance(new Entry(item, dependency));

    /// <summary>For an item without any write, which a lease may confirm (R24).</summary>
    internal void AddRead(T item, in ReplyDependency dependency) => Advance(new Entry(item, dependency, OnlyReads: true));

    /// <summary>The lease holds now.</summary>
    internal void LeaseHeld()
    {
        while (_unticketedReads.TryDequeue(out T? item))
            _released.Enqueue(item);
    }

    public void CommitAdvanced(Lsn commit)
    {
        if (commit <= _commit)
            return;
        _commit = commit;
        while (_uncommitted.TryTakeThrough(commit, out Entry entry))
            Advance(entry);
    }

    /// <summary>A new leader calls this once at the start. The LSN may fall while the queue is empty, after a truncation.</summary>
    public void FlushedThrough(Lsn flushed)
    {
        if (flushed < _flushed && Count > 0)
            return;
        _flushed = flushed;
        while (_unflushed.TryTakeThrough(flushed, out Entry entry))
            Advance(entry);
    }

    /// <summary>The members of the led shard may have progressed, or their configuration changed.</summary>
    public void Advance(ReplicaCore core)
    {
        _unfulfilled.Advance(core);
        TakeFulfilled();
    }

    /// <summary>Takes an item whose policy the present members cannot meet. Its records stay, so its outcome is unknown.</summary>
    public bool TryTakeImpossible([MaybeNullWhen(false)] out T item, out PolicyShortage shortage)
    {
        bool found = _unfulfilled.TryTakeImpossible(out Entry entry, out shortage);
        item = entry.Item;
        return found;
    }

    /// <summary>A leadership round with this ticket has started for all entries that need one.</summary>
    public void TicketTaken(long ticket)
    {
        Invariant.Check(ticket > 0 && ticket >= _lastTicket, "tickets of one term do not fall");
        _lastTicket = ticket;
        while (_unticketed.TryDequeue(out T? item) || _unticketedReads.TryDequeue(out item))
            _unconfirmed.Enqueue((item, ticket));
    }

    public void ReadsConfirmed(long ticket)
    {
        while (_unconfirmed.TryPeek(out var first) && first.Ticket <= ticket)
            _released.Enqueue(_unconfirmed.Dequeue().Item);
    }

    public bool TryTakeReleased([MaybeNullWhen(false)] out T item) => _released.TryDequeue(out item);

    /// <summary>Drains the queue after leadership is lost. Call TryTakeReleased first, because those items have succeeded.</summary>
    public bool TryTakeAny([MaybeNullWhen(false)] out T item)
    {
        Invariant.Check(_released.Count == 0, "what is released is answered before the rest is given up");
        _commit = Lsn.None;
        _flushed = Lsn.None;
        _lastTicket = 0;
        if (_unticketed.TryDequeue(out item) || _unticketedReads.TryDequeue(out item))
            return true;
        if (_unconfirmed.TryDequeue(out var unconfirmed))
        {
            item = unconfirmed.Item;
            return true;
        }

        bool found = _unfulfilled.TryTakeAny(out Entry entry)
            || _unflushed.TryTakeThrough(new Lsn(long.MaxValue), out entry)
            || _uncommitted.TryTakeThrough(new Lsn(long.MaxValue), out entry);
        item = entry.Item;
        return found;
    }

    private void Advance(in Entry entry)
    {
        if (entry.Dependency.Commit > _commit)
            _uncommitted.Add(entry.Dependency.Commit, entry);
        else if (entry.Dependency.Flushed > _flushed)
            _unflushed.Add(entry.Dependency.Flushed, entry);
        else if (!entry.Dependency.Level.IsNone)
            _unfulfilled.Add(entry.Dependency.Policy, entry.Dependency.Level, entry);
        else
            Confirm(entry);
    }

    private void TakeFulfilled()
    {
        while (_unfulfilled.TryTakeReached(out Entry entry))
            Confirm(entry);
    }

    private void Confirm(in Entry entry)
    {
        if (entry.Dependency.Leadership)
            (entry.OnlyReads ? _unticketedReads : _unticketed).Enqueue(entry.Item);
        else
            _released.Enqueue(entry.Item);
    }
}
