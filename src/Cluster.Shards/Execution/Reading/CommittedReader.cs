using Cluster.Commands.Execution;
using Cluster.Shards.Batches;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>Reads values, and answers READONLY batches from the committed state of the replica on this node.</summary>
internal static class CommittedReader
{
    [ThreadStatic]
    private static SpaceKeys? t_coldKeys;

    /// <summary>
    /// Answers a Get or GetRange of a key that has not expired, or adds its value to those on disk. Returns false, and does neither, if the
    /// head of a large string must be fetched first.
    /// </summary>
    public static bool TryGet(
        ShardStore store, PagedStrings paged, CommandBatch batch, int index, ReadOnlySpan<byte> key, in KeyHash hash, in KeyLookup lookup,
        ref List<ColdValue>? cold)
    {
        if (lookup.Tag == StringHead.Tag) return paged.TryGet(batch, index, key, lookup, ref cold);
        if (lookup.Tag != 0 && !batch[index].AcceptsAnyType) batch.Replies.SetDataError(index, CommandCall.WrongType);
        else if (!lookup.Found || lookup.Tag != 0) SetAbsent(batch, index);
        else if (!TryCopyFromMemory(store, batch, index, key, hash, lookup.Location))
            (cold ??= []).Add(ColdValue.Of(store, index, lookup.Location) with { Space = SpaceKeys.SpaceOf(key) });
        return true;
    }

    /// <summary>
    /// Takes back the replies that are joined to an interrupted command, because they must be read at one moment with it. Errors stay.
    /// Returns the first command that is unanswered then.
    /// </summary>
    public static int TakeBackJoined(CommandBatch batch, int from, int index, List<ColdValue>? cold)
    {
        for (int i = index - 1; i >= from && batch[i + 1].IsJoined; i--)
        {
            if (batch.IsRefused(i)) continue;
            if (cold is [.., var last] && last.Command == i)
            {
                batch.Replies.ColdBytes -= last.Text?.Length
                    ?? Math.Max(0, last.Location.ValueLength(batch[i].KeyLength + (last.Space == 0 ? 0 : SpaceKeys.HeaderBytes)));
                ColdValue.Release([last]);
                cold.RemoveAt(cold.Count - 1);
            }

            if (batch.Replies[i] is { Kind: ReplyKind.Bulk } bulk && bulk.Offset + bulk.Length == batch.Replies.Length)
                batch.Replies.TakeBackBulk(i);
            batch.Replies[index = i] = default;
        }

        return index;
    }

    /// <summary>Blocks. Returns false if the value's uncommitted record was truncated.</summary>
    public static bool CopyFromDisk(ShardStore store, CommandBatch batch, in ColdValue cold)
    {
        var (index, location, pin, _, _) = cold;
        if (cold.Text is { } text) return !TryReserve(batch, index, text.Length, out var room, out int from) || text.TryCopy(from, room);
        var key = (t_coldKeys ??= new SpaceKeys()).Of(cold.Space, batch.Key(index));
        if (!TryReserve(batch, index, location.ValueLength(key.Length), out var to, out int offset)) return true;
        var outcome = batch[index].Kind == CommandKind.GetRange
            ? store.ReadRangeFromDisk(location, key, offset, to, out _, pin: pin)
            : store.ReadWholeFromDisk(location, key, to, pin);
        return Finish(batch, index, outcome);
    }

    /// <summary>
    /// Evaluates reads from memory and adds the rest to <paramref name="cold"/>. Writes are rejected. Keys expired at
    /// <paramref name="now"/> (cluster time) are hidden, but are counted until the leader deletes them.
    /// Returns false, with no replies, if data commands or the heads of large strings need the disk, or if commands take long.
    /// </summary>
    public static bool TryEvaluate(
        ShardStore store, BatchAppender appender, CommandBatch batch, long now, out List<ColdValue>? cold, ValueFetch? heads = null)
    {
        var limiter = appender.Limiter;
        long steps = appender.TurnSteps;
        cold = null;
        limiter.Begin(batch);
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch.Replies.IsAnswered(i) || !limiter.Admits(batch, i, heads)) continue;
            bool isServed = true;
            switch (batch[i].Kind)
            {
                case CommandKind.Get or CommandKind.GetRange:
                    var key = store.Databases.CommittedKeyOf(batch[i].Database, batch.Key(i));
                    var hash = store.HashOf(key);
                    var lookup = store.FindCommitted(hash);
                    if (lookup.IsExpired(now)) lookup = default;
                    isServed = TryGet(store, new(store, isNewest: false, heads), batch, i, key, hash, lookup, ref cold);
                    if (isServed) appender.Stager.Staged.Accesses.NoteGet(batch, i, hash, lookup.Found);
                    break;
                case var kind when !batch[i].IsWrite && (kind == CommandKind.Call || CommandKinds.IsRequest(kind)):
                    bool hasTime = kind != CommandKind.Call || appender.TurnSteps - steps <= appender.StepsMax;
                    isServed = hasTime && appender.Stager.TryReadCommitted(batch, i, now, heads);
                    break;
                case CommandKind.Scan:
                    ScanReader.Begin(store, batch, i, cold ??= [], withPending: false, now);
                    break;
                case CommandKind.Count:
                    batch.Replies.SetInteger(i, store.CountIn(store.Databases.CommittedSpaceOf(batch[i].Database)));
                    break;
                default:
                    batch.Replies.SetError(i, "READONLY this connection reads from replicas"u8);
                    break;
            }

            if (isServed) continue;
            if (cold is not null) ColdValue.Release(cold);
            batch.Replies.Clear();
            return false;
        }

        limiter.End(batch);
        return true;
    }

    /// <summary>The reply of a read whose key has no value.</summary>
    private static void SetAbsent(CommandBatch batch, int index)
    {
        if (batch[index].Kind == CommandKind.GetRange) batch.Replies.SetBulk(index, default(ReadOnlySpan<byte>));
        else batch.Replies.SetNil(index);
    }

    /// <summary>
    /// The value, or the part of it that was asked for. False if it has to be read from disk; the command has no reply then.
    /// </summary>
    private static bool TryCopyFromMemory(
        ShardStore store, CommandBatch batch, int index, ReadOnlySpan<byte> key, in KeyHash hash, ValueLocation location)
    {
        if (!TryReserve(batch, index, location.ValueLength(key.Length), out var to, out int offset)) return true;
        var outcome = batch[index].Kind == CommandKind.GetRange
            ? store.ReadRangeFromMemory(location, key, offset, to, out _)
            : store.ReadWholeFromMemory(hash, location, key, to);
        if (Finish(batch, index, outcome)) return true;
        batch.Replies.ColdBytes += to.Length;
        return false;
    }

    /// <summary>False if there is no memory. The command has its error then.</summary>
    public static bool TryReserve(CommandBatch batch, int index, int valueBytes, out Span<byte> to, out int offset)
    {
        // A hash collision can yield a negative length.
        int length = Math.Max(0, valueBytes);
        offset = 0;
        if (batch[index].Kind == CommandKind.GetRange) (offset, length) = batch.Arguments.RequestAt(index).RangeIn(length);
        try
        {
            to = batch.Replies.SetBulk(index, length);
            return true;
        }
        catch (OutOfMemoryException)
        {
            batch.Replies.SetNoMemory(index);
            to = default;
            return false;
        }
    }

    private static bool Finish(CommandBatch batch, int index, ValueReadOutcome outcome)
    {
        switch (outcome)
        {
            case ValueReadOutcome.Copied:
                return true;
            case ValueReadOutcome.AnotherKey or ValueReadOutcome.Expired:
                batch.Replies.TakeBackBulk(index);
                SetAbsent(batch, index);
                return true;
            default:
                batch.Replies.TakeBackBulk(index);
                return false;
        }
    }
}
