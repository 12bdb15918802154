using Cluster.Commands.Collections;

namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// A leader's newest records whose values were sent ahead. They go to replicas by reference. A replica that lacks the value pulls again,
/// and after several attempts gets the record in parts.
/// </summary>
internal sealed class LargeRecords(int largeBytes)
{
    private const int CountMax = 32;

    /// <summary>How often a replica gets the same reference. It pulls twelve times per election timeout.</summary>
    private const int ReferencesMax = 8;

    private readonly Queue<Entry> _entries = new();

    /// <summary>
    /// The newest record at the time when a replica had waited in vain. It was probably unreachable and lacks those values too, so it gets
    /// each reference only once. Otherwise it would catch up by less than two records a second.
    /// </summary>
    private readonly Dictionary<Guid, Lsn> _missedThrough = [];

    private sealed record Entry(Lsn Lsn, SessionStamp Stamp, int Offset, int Length)
    {
        public List<Guid> SentTo { get; } = [];
    }

    /// <summary>The batch was evaluated from <paramref name="from"/> up to <paramref name="to"/>. True if it has such records.</summary>
    public bool Note(CommandBatch batch, int from, int to)
    {
        bool hasAny = false;
        for (int i = from; i < to; i++)
        {
            ref readonly var command = ref batch[i];
            if (command.AppendedLsn == 0 || command.Kind != CommandKind.Set || command.ValueLength < largeBytes / 4) continue;
            int time = (command.Flags & CommandFlags.Expires) != 0 ? sizeof(long) : 0;
            if (_entries.Count == CountMax) _entries.Dequeue();
            _entries.Enqueue(new Entry(new Lsn(command.AppendedLsn), batch.Stamp, command.ValueOffset + time, command.ValueLength - time));
            hasAny = true;
        }

        return hasAny;
    }

    /// <summary>What to send to the replica in place of the record; null: the record itself.</summary>
    public RecordByReference? Refer(Guid replica, Lsn lsn, ReadOnlySpan<byte> record)
    {
        foreach (var entry in _entries)
        {
            if (entry.Lsn != lsn) continue;
            int sent = entry.SentTo.Count(node => node == replica);
            if (sent == ReferencesMax) _missedThrough[replica] = _entries.Last().Lsn;
            if (sent > 0 && lsn <= _missedThrough.GetValueOrDefault(replica)) return null;
            entry.SentTo.Add(replica);
            return new RecordByReference(record[..^entry.Length].ToArray(), entry.Stamp, entry.Offset, entry.Length);
        }

        return null;
    }
}
