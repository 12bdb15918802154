using System.Buffers.Binary;
using System.Globalization;
using System.Text.Unicode;
using Cluster.Shards.Batches;
using Cluster.Storage.Store;

namespace Cluster.Shards.Replica;

/// <summary>Lets a client that wrote through one node read its writes on another replica (C3).</summary>
/// <remarks>
/// Invariant: OK means that the committed state here includes the record (LSN, term). The record is lost if that LSN is committed
/// in another term, or if a later term is committed before it. Nothing is durable.
/// </remarks>
internal sealed class Bookmarks(int shard, ShardStore store)
{
    internal const int WaitersMax = 1024;
    private const int BookmarkBytes = 24;
    private const long WaitMicrosMax = 3_600_000_000;

    private readonly List<Waiter> _waiters = [];

    /// <summary>The term of the newest committed record at the last check.</summary>
    private Term _term;

    public bool HasWaiting => _waiters.Count > 0;

    /// <summary>On the leader. The bookmark covers everything appended so far. Returns its LSN.</summary>
    public Lsn Issue(CommandBatch batch)
    {
        var lsn = store.LastLsn;
        Span<byte> text = stackalloc byte[64];
        Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"{shard}:{lsn.Value}:{store.Terms.TermAt(lsn).Value}", out int length);
        batch.Replies.SetBulk(0, text[..length]);
        return lsn;
    }

    public void Wait(CommandBatch batch, long now)
    {
        var bytes = batch.Key(0);
        if (bytes.Length != BookmarkBytes)
        {
            batch.Reject("ERR a bookmark has 24 bytes"u8);
            return;
        }

        var waiter = new Waiter(
            batch,
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
            new Term(BinaryPrimitives.ReadInt64LittleEndian(bytes[8..])),
            now + Math.Clamp(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]), 0, WaitMicrosMax));
        if (TryReply(waiter)) return;
        if (_waiters.Count < WaitersMax) _waiters.Add(waiter);
        else batch.Reject(ShardErrors.BookmarksFull);
    }

    /// <summary>Call it when the commit LSN has moved or time has passed.</summary>
    public void Settle(long now)
    {
        if (_waiters.Count == 0) return;
        var commit = store.CommitLsn;
        var term = store.Terms.TermAt(commit);
        int kept = 0;
        for (int i = 0; i < _waiters.Count; i++)
        {
            var waiter = _waiters[i];
            if ((waiter.Lsn <= commit || term != _term) && TryReply(waiter)) continue;
            if (now >= waiter.Until) waiter.Batch.Reject(ShardErrors.BookmarkNotReached);
            else _waiters[kept++] = waiter;
        }

        _waiters.RemoveRange(kept, _waiters.Count - kept);
        _term = term;
    }

    public void RejectAll(ReadOnlySpan<byte> error)
    {
        foreach (var waiter in _waiters) waiter.Batch.Reject(error);
        _waiters.Clear();
    }

    /// <summary>A term that is no longer remembered is older than anything that a truncation could reach.</summary>
    private bool TryReply(in Waiter waiter)
    {
        bool reached = waiter.Lsn <= store.CommitLsn;
        var term = store.Terms.TermAt(reached ? waiter.Lsn : store.CommitLsn);
        bool lost = reached ? !term.IsNone && term != waiter.Term : term > waiter.Term;
        if (lost) waiter.Batch.Replies.SetError(0, ShardErrors.BookmarkLost);
        else if (reached) waiter.Batch.Replies.SetOk(0);
        else return false;
        waiter.Batch.Complete();
        return true;
    }

    private readonly record struct Waiter(CommandBatch Batch, Lsn Lsn, Term Term, long Until);
}
