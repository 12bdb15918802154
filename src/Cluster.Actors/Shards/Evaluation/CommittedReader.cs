using System.Buffers.Binary;
using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>Reads values, and answers READONLY batches from the committed state of the replica on this node.</summary>
internal static class CommittedReader
{
    /// <summary>
    /// The value, or the part of it that was asked for. False if it has to be read from disk; the command has no reply then.
    /// </summary>
    public static bool TryCopyFromMemory(ShardStore store, CommandBatch batch, int index, ValueLocation location)
    {
        if (!TryReserve(batch, index, location, out var to, out int offset)) return true;
        var key = batch.Key(index);
        var outcome = batch[index].Kind == CommandKind.GetRange
            ? store.ReadRangeFromMemory(location, key, offset, to, out _)
            : store.ReadFromMemory(location, key, to);
        if (Finish(batch, index, outcome)) return true;
        batch.ColdBytes += to.Length;
        return false;
    }

    /// <summary>Blocks. Returns false if the value's uncommitted record was truncated.</summary>
    public static bool CopyFromDisk(ShardStore store, CommandBatch batch, in ColdValue cold)
    {
        var (index, location, pin, _, _) = cold;
        if (!TryReserve(batch, index, location, out var to, out int offset)) return true;
        var key = batch.Key(index);
        var outcome = batch[index].Kind == CommandKind.GetRange
            ? store.ReadRangeFromDisk(location, key, offset, to, out _, pin: pin)
            : store.ReadFromDisk(location, key, to, pin: pin);
        return Finish(batch, index, outcome);
    }

    /// <summary>The reply of a read whose key has no value.</summary>
    public static void SetAbsent(CommandBatch batch, int index)
    {
        if (batch[index].Kind == CommandKind.GetRange) batch.SetBulk(index, default(ReadOnlySpan<byte>));
        else batch.SetNil(index);
    }

    /// <summary>
    /// Evaluates reads from memory and adds the rest to <paramref name="cold"/>. Writes are rejected. Keys expired at
    /// <paramref name="now"/> (cluster time) are hidden, but are counted until the leader deletes them.
    /// Returns false, with no replies, if data commands need the disk or take long. The leader must serve the batch then.
    /// </summary>
    public static bool TryEvaluate(
        ShardStore store, CommandEvaluator evaluator, CommandBatch batch, List<ColdValue> cold, long now, HybridClock clock)
    {
        var limiter = evaluator.Limiter;
        long steps = evaluator.TurnSteps;
        cold.Clear();
        limiter.Begin(batch);
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch.IsDeferred(i) || !limiter.Admits(batch, i)) continue;
            switch (batch[i].Kind)
            {
                case CommandKind.Get or CommandKind.GetRange:
                {
                    var lookup = store.FindCommitted(batch.Key(i));
                    if (IsWrongType(batch, i, lookup, now)) break;
                    if (!lookup.Found || lookup.IsExpired(now) || lookup.Tag != 0) SetAbsent(batch, i);
                    else if (!TryCopyFromMemory(store, batch, i, lookup.Location)) cold.Add(ColdValue.Of(store, i, lookup.Location));
                    break;
                }

                case CommandKind.Exists:
                {
                    var lookup = store.FindCommitted(batch.Key(i));
                    batch.SetInteger(i, lookup.Found && !lookup.IsExpired(now) ? 1 : 0);
                    break;
                }

                case CommandKind.Length:
                {
                    var lookup = store.FindCommitted(batch.Key(i));
                    if (IsWrongType(batch, i, lookup, now)) break;
                    batch.SetInteger(i, lookup.Found && !lookup.IsExpired(now) ? lookup.ValueLength(batch[i].KeyLength) : 0);
                    break;
                }

                case CommandKind.TimeToLive:
                    batch.SetInteger(i, CommandEvaluator.TimeLeft(store.FindCommitted(batch.Key(i)), batch[i].Flags, now, clock));
                    break;
                case CommandKind.Call when !batch[i].IsWrite:
                    if (evaluator.TurnSteps - steps <= evaluator.StepsMax && evaluator.TryReadCommitted(batch, i, now)) break;
                    ColdValue.Release(cold);
                    batch.ClearReplies();
                    return false;
                case CommandKind.Scan:
                    ScanReader.Begin(store, batch, i, cold, withPending: false, now);
                    break;
                case CommandKind.Count:
                    batch.SetInteger(i, store.Count);
                    break;
                default:
                    batch.SetError(i, "READONLY this connection reads from replicas"u8);
                    break;
            }
        }

        limiter.End(batch);
        return true;
    }

    /// <summary>Sets the error if it returns true.</summary>
    private static bool IsWrongType(CommandBatch batch, int index, in KeyLookup lookup, long now)
    {
        if (lookup.Tag == 0 || lookup.IsExpired(now) || !CommandKinds.NeedsString(batch[index].Kind, batch[index].Flags)) return false;
        batch.SetDataError(index, CommandCall.WrongType);
        return true;
    }

    /// <summary>False if there is no memory. The command has its error then.</summary>
    private static bool TryReserve(CommandBatch batch, int index, ValueLocation location, out Span<byte> to, out int offset)
    {
        // A hash collision can yield a negative length.
        int length = Math.Max(0, location.ValueLength(batch[index].KeyLength));
        offset = 0;
        if (batch[index].Kind == CommandKind.GetRange) (offset, length) = RangeOf(batch.Value(index), length);
        try
        {
            to = batch.SetBulk(index, length);
            return true;
        }
        catch (OutOfMemoryException)
        {
            batch.SetNoMemory(index);
            to = default;
            return false;
        }
    }

    /// <summary>First and last byte as Redis counts them, negative from the end, within a value of that length.</summary>
    public static (int Offset, int Length) RangeOf(ReadOnlySpan<byte> arguments, int length)
    {
        long first = BinaryPrimitives.ReadInt64LittleEndian(arguments);
        long last = BinaryPrimitives.ReadInt64LittleEndian(arguments[sizeof(long)..]);
        if (first < 0 && last < 0 && first > last) return (0, 0);
        if (first < 0) first = Math.Max(0, first + length);
        if (last < 0) last = Math.Max(0, last + length);
        last = Math.Min(last, length - 1L);
        return first > last ? (0, 0) : ((int)first, (int)(last - first + 1));
    }

    private static bool Finish(CommandBatch batch, int index, ValueReadOutcome outcome)
    {
        switch (outcome)
        {
            case ValueReadOutcome.Copied:
                return true;
            case ValueReadOutcome.AnotherKey or ValueReadOutcome.Expired:
                batch.TakeBackBulk(index);
                SetAbsent(batch, index);
                return true;
            default:
                batch.TakeBackBulk(index);
                return false;
        }
    }
}
