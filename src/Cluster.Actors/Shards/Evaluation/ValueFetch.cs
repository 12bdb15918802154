using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>
/// Reads the values that a batch needs on a blocking thread, then returns to the shard as a message. It copies the keys, because the batch
/// may complete meanwhile. Results are keyed by location, and the user must check that they are still current.
/// </summary>
internal sealed class ValueFetch(ShardStore store) : IBlockingWork, IShardEvent
{
    /// <summary>Bytes that one fetch reads at most, except that any single value is read.</summary>
    public const long BytesMax = 128L << 20;

    private readonly PooledBytes _bytes = new();
    private readonly Dictionary<ValueLocation, Entry> _entries = [];
    private IShardMailbox? _mailbox;

    private record struct Entry(int KeyOffset, int KeyLength, int ValueOffset, int ValueLength, ValueReadOutcome Outcome);

    public int Count => _entries.Count;

    /// <summary>Bytes of keys and values.</summary>
    public long Bytes { get; private set; }

    /// <summary>The fetch has completed or was never started.</summary>
    public bool IsDone { get; set; }

    /// <summary>The values that were copied. The evaluator clears it for each command that may have to start again.</summary>
    public HashSet<ValueLocation> Used { get; } = [];

    public HeldBatch? For { get; private set; }

    public Exception? Failure { get; private set; }

    /// <summary>False if it would become too large.</summary>
    public bool TryAdd(ValueLocation location, ReadOnlySpan<byte> key)
    {
        if (_entries.ContainsKey(location)) return true;
        int length = Math.Max(0, location.ValueLength(key.Length));
        if (Bytes + key.Length + length > BytesMax && _entries.Count > 0) return false;
        Bytes += key.Length + length;
        _entries.Add(location, new Entry(_bytes.Length, key.Length, 0, length, ValueReadOutcome.NotInMemory));
        _bytes.Append(key);
        return true;
    }

    /// <summary>Returns false if the workers' queue is full.</summary>
    public bool TryStart(HeldBatch target, IBlockingWorkers workers, IShardMailbox mailbox)
    {
        For = target;
        _mailbox = mailbox;
        return workers.TryRun(this);
    }

    public void Run()
    {
        try
        {
            foreach (var (location, entry) in _entries)
            {
                int offset = _bytes.Length;
                var to = _bytes.Reserve(entry.ValueLength);
                var outcome = store.ReadFromDisk(location, _bytes.Slice(entry.KeyOffset, entry.KeyLength), to);
                _entries[location] = entry with { ValueOffset = offset, Outcome = outcome };
            }
        }
        catch (Exception e) when (e is StorageException or IOException or InvalidOperationException or OutOfMemoryException)
        {
            Failure = e;
        }

        _mailbox!.Post(this);
    }

    /// <summary>Copies the value at the location and returns Copied or AnotherKey. Returns null if it must be read again.</summary>
    public ValueReadOutcome? TryCopy(ValueLocation location, ReadOnlySpan<byte> key, Span<byte> to, int offset = 0)
    {
        if (!_entries.TryGetValue(location, out var entry)) return null;
        if (!_bytes.Slice(entry.KeyOffset, entry.KeyLength).SequenceEqual(key)) return ValueReadOutcome.AnotherKey;
        Used.Add(location);
        if (entry.Outcome == ValueReadOutcome.Copied) _bytes.Slice(entry.ValueOffset + offset, to.Length).CopyTo(to);
        return entry.Outcome is ValueReadOutcome.Copied or ValueReadOutcome.AnotherKey ? entry.Outcome : null;
    }

    /// <summary>Adds the values that were copied from this fetch to the next one. Returns false if that would become too large.</summary>
    public bool TryAddUsedTo(ValueFetch next)
    {
        foreach (var location in Used)
            if (!next.TryAdd(location, _bytes.Slice(_entries[location].KeyOffset, _entries[location].KeyLength))) return false;
        return true;
    }

    /// <summary>Frees the memory. Must not be called while the fetch runs.</summary>
    public void Release() => _bytes.Reset();
}
