using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Sessions;
using Cluster.Shards.Wire;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>Finds the strings on disk that commands will need, so that one fetch serves many of them (C5).</summary>
internal static class ReadAhead
{
    /// <summary>Later commands cause another fetch.</summary>
    private const int ValuesMax = 256;

    /// <summary>Returns false if not all of them fit into the fetch.</summary>
    /// <param name="inTransaction">Reads need their values during the evaluation too, and all at once.</param>
    public static bool TryAdd(ShardStore store, CommandBatch batch, int from, long now, ref ValueFetch? wanted, bool inTransaction = false)
    {
        new PagedStrings(store, isNewest: true).AddColdHeads(batch, from, ref wanted);
        for (int i = from; i < batch.Count; i++)
        {
            bool isRead = (inTransaction || batch[i].IsKept) && batch[i].Kind is CommandKind.Get or CommandKind.GetRange;
            if (batch.Replies.IsAnswered(i) || !(isRead || CommandKinds.NeedsValue(batch[i].Kind, batch[i].Flags))) continue;
            if (!inTransaction && wanted?.Count >= ValuesMax) return false;
            var key = store.Databases.KeyOf(batch[i].Database, batch.Key(i));
            var lookup = store.Find(key);
            if (!lookup.Found || lookup.IsExpired(now)) continue;
            if (batch[i].Kind == CommandKind.Increment && lookup.ValueLength(key.Length) > StrictInteger.LengthMax) continue;
            if (!(isRead && !inTransaction ? IsKeptAndOnDisk(store, batch, i, key, lookup) : IsOnDisk(store, key, lookup))) continue;
            if (!(wanted ??= new ValueFetch(store)).TryAdd(lookup.Location, key)) return false;
        }

        return true;
    }

    /// <summary>
    /// Whether a GET needs its value during the evaluation, because the record of a later write takes its reply (C75). That write waits
    /// instead for a larger value, and for an MGET, which could need any number of fetches.
    /// </summary>
    public static bool IsKeptAndOnDisk(ShardStore store, CommandBatch batch, int index, ReadOnlySpan<byte> key, in KeyLookup lookup) =>
        batch[index] is { IsKept: true, IsJoined: false } && !batch[index + 1].IsJoined && lookup is { Found: true, Tag: 0 }
        && lookup.ValueLength(key.Length) <= SessionRecords.KeptBytesMax && IsOnDisk(store, key, lookup);

    public static bool TryAddTransaction(ShardStore store, CommandBatch batch, int index, long now, ValueFetch? wanted)
    {
        var commands = CommandBatch.Rent();
        try
        {
            batch.Arguments.ReadTransaction(index, commands);
            return TryAdd(store, commands, 0, now, ref wanted, inTransaction: true);
        }
        catch (CommandFormatException)
        {
            return true; // It gets its error when it runs.
        }
        finally
        {
            commands.Release();
        }
    }

    private static bool IsOnDisk(ShardStore store, ReadOnlySpan<byte> key, in KeyLookup lookup) =>
        store.ReadRangeFromMemory(lookup.Location, key, 0, default, out _) == ValueReadOutcome.NotInMemory;
}
