using Cluster.Commands.Collections;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;
using Cluster.Shards.Batches;
using Cluster.Storage.Errors;
using Cluster.Storage.Integrity;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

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

    private static long GuessedBytesMax => MemoryBudget.Scale(4L << 20);

    private readonly PooledBytes _bytes = new();
    private readonly Dictionary<Piece, Entry> _entries = [];
    private IShardMailbox? _mailbox;

    private record struct Entry(int KeyOffset, int KeyLength, int ValueOffset, ValueReadOutcome Outcome, bool IsGuess = false);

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

    /// <summary>For a page that the command will probably need. It is left out if the fetch is large already.</summary>
    public void AddGuess(ValueLocation location, ReadOnlySpan<byte> key)
    {
        var piece = PieceOf(location, key, 0, int.MaxValue);
        if (Bytes < GuessedBytesMax && !_entries.ContainsKey(piece) && TryAdd(piece, key))
            _entries[piece] = _entries[piece] with { IsGuess = true };
    }

    /// <summary>Before it starts.</summary>
    public void DropGuesses()
    {
        foreach (var (piece, entry) in _entries)
            if (entry.IsGuess && _entries.Remove(piece)) Bytes -= entry.KeyLength + piece.Length;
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
            // All missing values are announced before the first is awaited, so that their reads overlap.
            foreach (var (piece, entry) in _entries)
            {
                var placed = entry with { ValueOffset = _bytes.Length };
                var to = _bytes.Reserve(piece.Length);
                _entries[piece] = _entries.Count > 1 ? placed with { Outcome = ReadOrAnnounce(piece, entry, to) } : placed;
            }

            foreach (var (piece, entry) in _entries)
            {
                if (entry.Outcome == ValueReadOutcome.Copied) continue;
                _entries[piece] = entry with { Outcome = Read(piece, entry, _bytes.Range(entry.ValueOffset, piece.Length)) };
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
        if (_entries.TryGetValue(piece, out var known))
        {
            _entries[piece] = known with { IsGuess = false };
            return true;
        }

        if (Bytes + key.Length + piece.Length > BytesMax && _entries.Count > 0) return false;
        Bytes += key.Length + piece.Length;
        _entries.Add(piece, new Entry(_bytes.Length, key.Length, 0, ValueReadOutcome.NotInMemory));
        _bytes.Append(key);
        return true;
    }

    private ValueReadOutcome ReadOrAnnounce(Piece piece, in Entry entry, Span<byte> to)
    {
        if (piece.Offset > 0 || piece.Location.Length > WholePageBytesMax) return ValueReadOutcome.NotInMemory;
        var key = _bytes.Slice(entry.KeyOffset, entry.KeyLength);
        var outcome = store.ReadWholeFromMemory(store.HashOf(key), piece.Location, key, to);
        if (outcome == ValueReadOutcome.NotInMemory) store.Prefetch(piece.Location);
        return outcome;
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
        catch (Exception e) when (entry.IsGuess && e is StorageException or IOException)
        {
            // If the command comes to need the page, the next fetch reports this.
            return ValueReadOutcome.NotInMemory;
        }
    }
}
