using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Storage.Integrity;
using Cluster.Storage.Memory;

namespace Cluster.Shards.Execution.Reading;

/// <summary>
/// Reads the values that a batch needs on a blocking thread, then returns to the shard as a message. It copies the keys, because the batch
/// may complete meanwhile. Results are keyed by location, and the user must check that they are still current.
/// </summary>
internal sealed class ValueFetch(ShardStore store) : IBlockingWork, IShardEvent
{
    /// <summary>Bytes that one fetch reads at most, except that any single value is read.</summary>
    public static long BytesMax => MemoryBudget.Scale(128L << 20);

    private const int WholePageBytesMax = 64 << 10;

    private readonly PooledBytes _bytes = new();
    private readonly Dictionary<Piece, Entry> _entries = [];
    private IShardMailbox? _mailbox;

    private record struct Entry(int KeyOffset, int KeyLength, int ValueOffset, ValueReadOutcome Outcome);

    /// <summary>A range of a value.</summary>
    internal readonly record struct Piece(ValueLocation Location, int Offset, int Length);

    public int Count => _entries.Count;

    /// <summary>Bytes of keys and values.</summary>
    public long Bytes { get; private set; }

    /// <summary>The fetch has completed or was never started.</summary>
    public bool IsDone { get; set; }

    /// <summary>The values that were copied. The appender clears it for each command that may have to start again.</summary>
    public HashSet<Piece> Used { get; } = [];

    public HeldBatch? For { get; private set; }

    public Exception? Failure { get; private set; }

    /// <summary>Its first value has stopped a command. The others are only likely to be needed.</summary>
    public bool IsNeeded { get; set; }

    /// <summary>Why the needed value could not be read.</summary>
    public DamageNotice? Damage { get; private set; }

    /// <summary>False if it would become too large.</summary>
    public bool TryAdd(ValueLocation location, ReadOnlySpan<byte> key, int offset = 0, int length = int.MaxValue) =>
        TryAdd(PieceOf(location, key, offset, length), key);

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
            foreach (var (piece, entry) in _entries)
            {
                int offset = _bytes.Length;
                var to = _bytes.Reserve(piece.Length);
                var outcome = Read(piece, entry, to);
                _entries[piece] = entry with { ValueOffset = offset, Outcome = outcome };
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
        var piece = PieceOf(location, key, offset, to.Length);
        if (!_entries.TryGetValue(piece, out var entry)) return null;
        if (!_bytes.Slice(entry.KeyOffset, entry.KeyLength).SequenceEqual(key)) return ValueReadOutcome.AnotherKey;
        Used.Add(piece);
        if (entry.Outcome == ValueReadOutcome.Copied) _bytes.Slice(entry.ValueOffset + offset - piece.Offset, to.Length).CopyTo(to);
        return entry.Outcome is ValueReadOutcome.Copied or ValueReadOutcome.AnotherKey ? entry.Outcome : null;
    }

    /// <summary>Adds the values that were copied from this fetch to the next one. Returns false if that would become too large.</summary>
    public bool TryAddUsedTo(ValueFetch next)
    {
        foreach (var piece in Used)
            if (!next.TryAdd(piece, _bytes.Slice(_entries[piece].KeyOffset, _entries[piece].KeyLength))) return false;
        return true;
    }

    /// <summary>Frees the memory. Must not be called while the fetch runs.</summary>
    public void Release() => _bytes.Reset();

    /// <summary>The whole value, unless it is a page that is large enough to be the base of a string.</summary>
    private static Piece PieceOf(ValueLocation location, ReadOnlySpan<byte> key, int offset, int length)
    {
        int whole = Math.Max(0, location.ValueLength(key.Length));
        return whole > WholePageBytesMax && PageKey.Is(key) ? new(location, offset, Math.Min(length, whole)) : new(location, 0, whole);
    }

    private bool TryAdd(Piece piece, ReadOnlySpan<byte> key)
    {
        if (_entries.ContainsKey(piece)) return true;
        if (Bytes + key.Length + piece.Length > BytesMax && _entries.Count > 0) return false;
        Bytes += key.Length + piece.Length;
        _entries.Add(piece, new Entry(_bytes.Length, key.Length, 0, ValueReadOutcome.NotInMemory));
        _bytes.Append(key);
        return true;
    }

    private ValueReadOutcome Read(Piece piece, in Entry entry, Span<byte> to)
    {
        try
        {
            var key = _bytes.Slice(entry.KeyOffset, entry.KeyLength);
            return piece.Offset == 0
                ? store.ReadWholeFromDisk(piece.Location, key, to)
                : store.ReadRangeFromDisk(piece.Location, key, piece.Offset, to, out _);
        }
        catch (StorageException e) when (e.Notice is not null)
        {
            if (IsNeeded && piece == _entries.Keys.First()) Damage = e.Notice;
            return ValueReadOutcome.NotInMemory;
        }
    }
}
