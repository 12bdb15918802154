using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// The newest records of a leader whose values went ahead, so that a replica need not be sent them again. One that does not have the value yet asks again after a while;
/// if it does not get it in that way it is sent the record in parts. Owned by the shard's actor.
/// </summary>
internal sealed class LargeRecords(int largeBytes)
{
    private const int CountMax = 32;

    /// <summary>How often a replica is told of the same record. It asks at intervals of a twelfth of the election time-out.</summary>
    private const int TellingsMax = 8;

    private readonly Queue<Entry> _entries = new();

    private sealed record Entry(Lsn Lsn, SessionStamp Stamp, int Offset, int Length)
    {
        public List<Guid> Told { get; } = [];
    }

    /// <summary>The batch was evaluated from <paramref name="from"/> up to <paramref name="to"/>.</summary>
    public void Note(CommandBatch batch, int from, int to)
    {
        for (int i = from; i < to; i++)
        {
            ref readonly var command = ref batch[i];
            if (command.AppendedLsn == 0 || command.Kind != CommandKind.Set || command.ValueLength < largeBytes / 4) continue;
            int time = (command.Flags & CommandFlags.Expires) != 0 ? sizeof(long) : 0;
            if (_entries.Count == CountMax) _entries.Dequeue();
            _entries.Enqueue(new Entry(new Lsn(command.AppendedLsn), batch.Stamp, command.ValueOffset + time, command.ValueLength - time));
        }
    }

    /// <summary>What to send to the replica in place of the record; null: the record itself.</summary>
    public RecordByReference? Refer(Guid replica, Lsn lsn, ReadOnlySpan<byte> record)
    {
        foreach (var entry in _entries)
        {
            if (entry.Lsn != lsn || entry.Told.Count(told => told == replica) >= TellingsMax) continue;
            entry.Told.Add(replica);
            return new RecordByReference(record[..^entry.Length].ToArray(), entry.Stamp, entry.Offset, entry.Length);
        }

        return null;
    }

    public void Clear() => _entries.Clear();
}
