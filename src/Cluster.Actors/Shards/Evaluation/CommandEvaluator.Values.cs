using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

// The values that commands need before they can write.
internal sealed partial class CommandEvaluator
{
    /// <summary>The maximum number of values per look-ahead. Later commands trigger another.</summary>
    private const int WantedMax = 256;

    private readonly PooledBytes _value = new();
    private ValueFetch? _fetched;
    private ValueFetch? _wanted;

    /// <summary>
    /// Transfers to the caller the values that stopped the last evaluation and that later commands need; null if it did not stop.
    /// </summary>
    public ValueFetch? TakeWanted()
    {
        var wanted = _wanted;
        _wanted = null;
        return wanted;
    }

    /// <summary>Adds the cold values that commands from this index need to the next fetch.</summary>
    public void LookAhead(CommandBatch batch, int from) => LookAhead(batch, from, WantedMax, reads: false);

    /// <summary>False if not all of it could be added.</summary>
    private bool LookAhead(CommandBatch batch, int from, int most, bool reads)
    {
        for (int i = from; i < batch.Count; i++)
        {
            // A stopped transaction restarts, so it needs the values of its answered commands again.
            if (!reads && batch.IsAnswered(i)) continue;
            bool isRead = batch[i].Kind is CommandKind.Get or CommandKind.GetRange;
            if (!CommandKinds.NeedsValue(batch[i].Kind, batch[i].Flags) && !(reads && isRead)) continue;
            if (_wanted?.Count >= most) return false;
            var key = batch.Key(i);
            var lookup = _store.Find(key);
            if (!lookup.Found || lookup.IsExpired(_clock.Now)) continue;
            if (batch[i].Kind == CommandKind.Increment && lookup.ValueLength(key.Length) > StrictInteger.LengthMax) continue;
            if (_store.ReadRangeFromMemory(lookup.Location, key, 0, default, out _) == ValueReadOutcome.NotInMemory
                && !Want(lookup.Location, key))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Copies the key's value into <see cref="_value"/>. Returns false, with no side effect on the command, if it must be fetched. A hash
    /// collision counts as no value. A staged evaluation is interrupted instead.
    /// </summary>
    private bool TryReadValue(ReadOnlySpan<byte> key, ref KeyLookup lookup)
    {
        _value.Reset();
        int length = lookup.ValueLength(key.Length);
        var outcome = ValueReadOutcome.AnotherKey;
        if (length >= 0 && _staged.IsOpen)
        {
            if (_hasCalled) Keyspace.Spend(length / 1024);
            if (_staged.TryCopy(key, lookup.Location, 0, _value.Reserve(length))) return true;
        }
        else if (length >= 0)
        {
            var to = _value.Reserve(length);
            outcome = _store.ReadFromMemory(lookup.Location, key, to);
            if (outcome is ValueReadOutcome.NotInMemory or ValueReadOutcome.Gone
                && _fetched?.TryCopy(lookup.Location, key, to) is { } known)
                outcome = known;
        }

        switch (outcome)
        {
            case ValueReadOutcome.Copied:
                return true;
            case ValueReadOutcome.AnotherKey:
                _value.Reset();
                lookup = new KeyLookup(false, lookup.PendingLsn, default);
                return true;
            default:
                Want(lookup.Location, key);
                return false;
        }
    }

    private bool Want(ValueLocation location, ReadOnlySpan<byte> key) => (_wanted ??= new ValueFetch(_store)).TryAdd(location, key);

    /// <summary>The value that was read last, or nil.</summary>
    private void AnswerOld(CommandBatch batch, int index, bool hasOld)
    {
        if (hasOld) batch.SetBulk(index, _value.Written);
        else batch.SetNil(index);
    }
}
