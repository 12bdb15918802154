using System.Runtime.CompilerServices;
using Cluster.Commands.Execution;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Clocks;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// Reads a batch on the thread of its connection, so that one shard's reads use many cores (docs/design/commands.md#direct-reads).
/// It takes only the plain case, and leaves any other batch to the shard untouched. A replica has one for each role and term. Any thread.
/// </summary>
/// <param name="term">The term in which the replica leads. None: it serves only READONLY batches.</param>
internal sealed class DirectReader(
    ShardRouter router, HybridClock hybrid, TimeProvider time, ShardStore store, ShardCounters counters, KeyTraffic traffic, Term term)
{
    private const int KeysMax = 256;

    /// <summary>The cache holds no longer string.</summary>
    private const int BaseBytesMax = 64 << 10;

    /// <summary>Larger replies would hold an event loop, and need the shard's limits.</summary>
    public const int ReplyBytesMax = 256 << 10;

    [ThreadStatic]
    private static SpaceKeys? t_keys;

    [ThreadStatic]
    private static DirectCalls? t_calls;

    private readonly MonotonicClock _clock = new(time);
    private long _confirmedUntil = long.MinValue;

    /// <summary>The end of the lease whose renewal a read has asked for.</summary>
    private long _renewed;

    public Term Term => term;

    /// <inheritdoc cref="ReplicaSettings.RenewalMicros"/>
    public long RenewalMicros { get; init; }

    /// <summary>Before this monotonic time no other replica can lead (R7). The shard's actor sets it.</summary>
    public long ConfirmedUntil
    {
        get => Volatile.Read(ref _confirmedUntil);
        set
        {
            if (value != _confirmedUntil) Volatile.Write(ref _confirmedUntil, value);
        }
    }

    /// <summary>False if the shard has to confirm the read. Once per lease that holds for a read at half time, which renews it.</summary>
    public bool TryConfirm(long now)
    {
        long until = ConfirmedUntil;
        if (now >= until) return false;
        return now < until - RenewalMicros || Volatile.Read(ref _renewed) == until || Interlocked.Exchange(ref _renewed, until) == until;
    }

    /// <summary>Sets all replies or none. Unless the batch is READONLY, they count only once the leadership is confirmed.</summary>
    [SkipLocalsInit]
    public bool TryRead(CommandBatch batch)
    {
        if (!Takes(batch)) return false;
        Span<KeyHash> hashes = stackalloc KeyHash[batch.Count];
        Span<KeyLookup> found = stackalloc KeyLookup[batch.Count];
        Span<int> spaces = stackalloc int[batch.Count];
        try
        {
            var (commit, now) = (store.CommitLsn, hybrid.Now);
            if (TryFind(batch, commit, spaces, hashes, found) && ArePlain(batch, found, now, out int hits)
                && TryCopy(batch, commit, spaces, hashes, found) && TryCall(batch, commit, now, spaces, hashes))
            {
                Count(batch, hashes, hits);
                return true;
            }
        }
        catch (Exception e) when (e is ObjectDisposedException or OutOfMemoryException)
        {
            // The store has closed meanwhile, or the reply has no memory. The shard decides what the client gets.
        }

        batch.Replies.Clear();
        return false;
    }

    private static bool IsWithinLimits(CommandBatch batch, long replyBytes) =>
        replyBytes <= ReplyBytesMax && (!batch.Allowance.IsPresent || replyBytes < batch.Allowance.Bytes);

    private bool Takes(CommandBatch batch)
    {
        if (batch.HasWrite || batch.Count > KeysMax || (batch.ReadOnly ? batch.MaxStalenessMicros > 0 : term.IsNone)) return false;
        for (int i = 0; i < batch.Count; i++)
            if (batch.Replies.IsAnswered(i) || (batch[i].Kind != CommandKind.Get && DirectCalls.CommandOf(batch, i) is null)) return false;
        return !batch.Attempt.FollowsDeferred && !router.ReplyMemory.IsShort;
    }

    private bool TryFind(CommandBatch batch, Lsn commit, Span<int> spaces, Span<KeyHash> hashes, Span<KeyLookup> found)
    {
        var keys = t_keys ??= new SpaceKeys();
        for (int i = 0; i < hashes.Length; i++)
        {
            int database = batch[i].Database;
            spaces[i] = i > 0 && database == batch[i - 1].Database ? spaces[i - 1] : store.Databases.CommittedSpaceOf(database);
            hashes[i] = store.HashOf(keys.Of(spaces[i], batch.Arguments.FirstName(i)));
            if (hashes[i].IsHidden) return false;
        }

        return store.Settled.TryFind(commit, hashes, found);
    }

    /// <summary>Only the shard expires a key (S11) or a field, defers a reply, and announces a miss.</summary>
    private bool ArePlain(CommandBatch batch, ReadOnlySpan<KeyLookup> found, long now, out int hits)
    {
        long bytes = 0;
        hits = 0;
        for (int i = 0; i < found.Length; i++)
        {
            ref readonly var lookup = ref found[i];
            bool isPlain = batch[i].Kind == CommandKind.Get ? lookup.Tag is 0 or StringHead.Tag : !KeyTags.HasFieldExpiry(lookup.Tag);
            if (!isPlain || lookup.IsExpired(now)) return false;
            bytes += lookup.Location.Length;
            hits += lookup.Found ? 1 : 0;
        }

        return IsWithinLimits(batch, bytes) && (hits == found.Length || !router.Broker.Notifications.Includes(KeyEvent.Miss));
    }

    /// <summary>Returns false if a value is not in memory, or if a merge has just moved it.</summary>
    private bool TryCopy(
        CommandBatch batch, Lsn commit, ReadOnlySpan<int> spaces, ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<KeyLookup> found)
    {
        var keys = t_keys!;
        for (int i = 0; i < hashes.Length; i++)
        {
            if (i % DirectoryLoad.PrefetchMax == 0 && Math.Min(DirectoryLoad.PrefetchMax, hashes.Length - i) is var ahead)
                store.Settled.PrefetchValues(hashes.Slice(i, ahead), found.Slice(i, ahead));
            if (batch[i].Kind != CommandKind.Get) continue;
            if (!found[i].Found)
            {
                batch.Replies.SetNil(i);
                continue;
            }

            var key = keys.Of(spaces[i], batch.Key(i));
            if (found[i].Tag == StringHead.Tag)
            {
                if (!TryCopyBase(batch, i, commit, key, hashes[i], found[i].Location)) return false;
                continue;
            }

            var to = batch.Replies.SetBulk(i, Math.Max(0, found[i].ValueLength(key.Length)));
            if (store.ReadWholeFromMemory(hashes[i], found[i].Location, key, to) != ValueReadOutcome.Copied) return false;
        }

        return IsWithinLimits(batch, batch.Replies.Length);
    }

    /// <summary>For a string with a head and no patches (C38). Head and base are those of one commit (S40).</summary>
    private bool TryCopyBase(CommandBatch batch, int index, Lsn commit, ReadOnlySpan<byte> key, in KeyHash hash, ValueLocation location)
    {
        Span<byte> bytes = stackalloc byte[StringHead.Bytes];
        if (store.ReadWholeFromMemory(hash, location, key, bytes) != ValueReadOutcome.Copied || bytes[0] != StringHead.Version)
            return false;
        var head = StringHead.Read(bytes);
        if (head.PatchesEnd > 0 || head.Length > BaseBytesMax || !IsWithinLimits(batch, batch.Replies.Length + head.Length)) return false;
        var page = head.Base;
        var pageHash = store.HashOf(page);
        return store.Settled.TryFindPart(commit, hash, pageHash, out var found) && found.PageBytes == head.Length
            && store.ReadWholeFromMemory(pageHash, found.Location, page, batch.Replies.SetBulk(index, head.Length))
                == ValueReadOutcome.Copied;
    }

    private bool TryCall(CommandBatch batch, Lsn commit, long now, ReadOnlySpan<int> spaces, ReadOnlySpan<KeyHash> hashes)
    {
        var calls = t_calls ??= new DirectCalls();
        calls.Begin(batch, commit, now);
        for (int i = 0; i < spaces.Length; i++)
        {
            if (batch[i].Kind == CommandKind.Get) continue;
            if (!calls.TryRun(store, batch, i, spaces[i], hashes[i]) || !IsWithinLimits(batch, batch.Replies.Length)) return false;
        }

        return true;
    }

    private void Count(CommandBatch batch, ReadOnlySpan<KeyHash> hashes, int hits)
    {
        long reads = counters.CountDirect(batch.Count);
        traffic.CountDirect(hits, batch.Count - hits);
        batch.Progress.CountedGets = batch.Count;
        if (batch.NoTouch) return;
        traffic.Hot.NoteAll(batch);
        // No turn of a parked shard advances the clock.
        store.Directory.Access.AdvanceTo(_clock.Now);
        store.Directory.TouchAll(hashes, seed: (ulong)reads);
    }
}
