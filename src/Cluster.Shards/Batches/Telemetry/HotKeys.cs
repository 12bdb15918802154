using System.Runtime.InteropServices;
using Cluster.Commands.Protocol;

namespace Cluster.Shards.Batches.Telemetry;

internal sealed record HotKey(int Database, byte[] Name, double PerSecond);

/// <summary>
/// Finds a shard's most used keys in a sample of its accesses, by the Space-Saving method: a new key takes over the slot with the lowest
/// count. So a key with more than a 64th of the sample is always there. Any thread.
/// </summary>
internal sealed class HotKeys(TimeProvider time, Random random)
{
    /// <summary>Longer names are left out.</summary>
    public const int NameBytesMax = 1024;

    private const int SlotsMax = 64;
    private const int AccessesPerSample = 32;

    /// <summary>The weight of an access falls to 1/e in this time.</summary>
    private const double MemorySeconds = 5;

    /// <summary>One sample is chance.</summary>
    private const double SamplesMin = 1.5;

    private readonly Lock _lock = new();
    private readonly List<Slot> _slots = [];
    private long _agedAt = time.GetTimestamp();

    /// <summary>A race only moves a sample.</summary>
    private int _skipped;

    /// <param name="Own">The part of the count that was not inherited.</param>
    private record struct Slot(int Hash, int Database, ByteBuffer Name, double Count, double Own);

    public void Note(int database, ReadOnlySpan<byte> name)
    {
        if (--_skipped < 0) _skipped = Sample(database, name);
    }

    /// <summary>Notes the key of each command. Cores share the distance to the next sample, so it is written once.</summary>
    public void NoteAll(CommandBatch batch)
    {
        int next = Math.Max(0, _skipped);
        while (next < batch.Count) next += 1 + Sample(batch[next].Database, batch.Arguments.FirstName(next));
        _skipped = next - batch.Count;
    }

    public List<HotKey> Top(int count)
    {
        lock (_lock)
        {
            Age();
            return [.. _slots.Where(slot => slot.Own >= SamplesMin).OrderByDescending(slot => slot.Own).Take(count)
                .Select(slot => new HotKey(slot.Database, slot.Name.Span.ToArray(), slot.Own * AccessesPerSample / MemorySeconds))];
        }
    }

    /// <summary>Returns how many accesses to skip.</summary>
    private int Sample(int database, ReadOnlySpan<byte> name)
    {
        // A fixed distance would see only one key of a client's loop.
        int skipped = random.Next(2 * AccessesPerSample - 1);
        if (name.Length > NameBytesMax || Command.IsReserved(name)) return skipped;
        lock (_lock)
        {
            Age();
            ref var slot = ref SlotFor(database, name);
            (slot.Count, slot.Own) = (slot.Count + 1, slot.Own + 1);
        }

        return skipped;
    }

    private ref Slot SlotFor(int database, ReadOnlySpan<byte> name)
    {
        var code = default(HashCode);
        code.AddBytes(name);
        int hash = code.ToHashCode();
        while (_slots.Count < SlotsMax) _slots.Add(new Slot(0, -1, new ByteBuffer(), 0, 0));
        var slots = CollectionsMarshal.AsSpan(_slots);
        ref var lowest = ref slots[0];
        foreach (ref var slot in slots)
        {
            if (slot.Hash == hash && slot.Database == database && name.SequenceEqual(slot.Name.Span)) return ref slot;
            if (slot.Count < lowest.Count) lowest = ref slot;
        }

        (lowest.Hash, lowest.Database, lowest.Own) = (hash, database, 0);
        lowest.Name.Assign(name);
        return ref lowest;
    }

    private void Age()
    {
        double seconds = time.GetElapsedTime(_agedAt).TotalSeconds;
        if (seconds < MemorySeconds / 50) return;
        _agedAt = time.GetTimestamp();
        double weight = Math.Exp(-seconds / MemorySeconds);
        foreach (ref var slot in CollectionsMarshal.AsSpan(_slots)) (slot.Count, slot.Own) = (slot.Count * weight, slot.Own * weight);
    }
}
