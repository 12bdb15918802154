using System.Runtime.InteropServices;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.SortedSets;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// The writes of a transaction, script or data command, one per key, visible to its later commands. They are appended as one record or
/// discarded.
/// </summary>
internal sealed class StagedWrites(ShardStore store)
{
    /// <summary>Bytes of all keys and values, with the room that overwritten ones left: somewhat more than a record holds.</summary>
    private const long BytesMax = 192L << 20;

    /// <summary>The file number that marks a staged value. Real files are numbered upward from the low end.</summary>
    private const uint StagedFile = uint.MaxValue;

    /// <summary>An operation's entries here, and among the pending keys.</summary>
    private const int OperationBytes = 192;

    private const int KeptMax = 1024;

    /// <summary>Enough for a run of changes in a large sorted set.</summary>
    private const int KeptBytesMax = 64 << 10;

    private readonly PooledBytes _bytes = new();
    private readonly List<KeyOperation> _operations = [];

    /// <summary>The room of each operation's value.</summary>
    private readonly List<int> _capacities = [];

    private readonly MemoryLease _lease = new(store.Memory);
    private KeyList<KeyHash> _hashes = new();
    private long _usedBytes;

    /// <summary>The clients' keys among the first <see cref="_ordered"/> operations. Only a scan fills it.</summary>
    private readonly SortedSet<(uint Position, int Index)> _order = [];

    private int _ordered;

    public ReadOnlySpan<byte> Bytes => _bytes.Written;

    public ReadOnlySpan<KeyOperation> Operations => CollectionsMarshal.AsSpan(_operations);

    /// <summary>Those of the operations' keys.</summary>
    public ReadOnlySpan<KeyHash> Hashes => _hashes.Keys;

    /// <summary>A key has been deleted or given a string. A change feed must show that, whatever follows.</summary>
    public bool HasStringOrDelete { get; private set; }

    /// <summary>The command has its reply, so the page that keeps it must not be refused for memory.</summary>
    public bool IsAccepted { get; set; }

    public static CommandLimitException TooLarge() => CommandLimitException.WritesTooMuch("do the work in parts");

    /// <summary>Whether the location came from <see cref="TryFind"/>.</summary>
    public static bool Holds(ValueLocation location) => location.File == StagedFile;

    /// <summary>Whether a value of that size can be added, with room to spare in the record.</summary>
    public bool HasRoom(int bytes) =>
        _bytes.Length + bytes + (long)_operations.Count * KeyOperationFormat.HeaderBytes(true) < RecordFormat.RecordBytesMax - 4096;

    /// <inheritdoc cref="IStagedKeys.UseMemory"/>
    public void UseMemory(long bytes)
    {
        if (!_lease.TryCover(_usedBytes += bytes) && bytes > 0 && !IsAccepted) throw CommandLimitException.NoMemory();
    }

    public void Clear()
    {
        _lease.ShrinkTo(_usedBytes = 0);
        HasStringOrDelete = IsAccepted = false;
        _operations.Clear();
        _capacities.Clear();
        if (_ordered > 0) _order.Clear();
        _ordered = 0;
        _bytes.Reset(KeptBytesMax);
        if (_operations.Capacity <= KeptMax) _hashes.Clear();
        else (_hashes, _operations.Capacity, _capacities.Capacity) = (new(), 0, 0);
    }

    /// <summary>The key's state if it was written here.</summary>
    public bool TryFind(in KeyHash hash, out KeyLookup lookup)
    {
        lookup = default;
        int index = _hashes.IndexOf(hash);
        if (index < 0) return false;
        ref readonly var operation = ref Operations[index];
        if (operation.Kind == KeyOperationKind.Delete) return true;
        bool expires = operation.ExpiresAt != 0;
        int length = KeyOperationFormat.HeaderBytes(expires) + operation.KeyLength + operation.ValueLength;
        var location = new ValueLocation(StagedFile, (uint)index, length, expires, operation.Tag);
        lookup = new KeyLookup(true, Lsn.None, location, operation.ExpiresAt);
        return true;
    }

    /// <summary>The operations on clients' keys between two positions of a scan, both included.</summary>
    public SortedSet<(uint Position, int Index)> InScanOrder(uint first, uint last)
    {
        for (; _ordered < _operations.Count; _ordered++)
            if (!Hashes[_ordered].IsHidden) _order.Add((ScannedKey.PositionOf(Hashes[_ordered]), _ordered));
        return _order.GetViewBetween((first, 0), (last, int.MaxValue));
    }

    public ReadOnlySpan<byte> KeyOf(in KeyOperation operation) => _bytes.Slice(operation.KeyOffset, operation.KeyLength);

    public ReadOnlySpan<byte> ValueOf(ValueLocation location)
    {
        ref readonly var operation = ref Operations[(int)location.Offset];
        return _bytes.Slice(operation.ValueOffset, operation.ValueLength);
    }

    /// <summary>Returns the room for the value. The caller fills it before the next write.</summary>
    /// <param name="kept">How much of the key's staged value stays.</param>
    public Span<byte> Put(ReadOnlySpan<byte> key, int length, long expiresAt = 0, byte tag = 0, int kept = 0)
    {
        if (length > KeyOperationFormat.ValueBytesMax)
            throw new CommandLimitException("ERR key or value too large: a value has at most 64 MiB");
        ref var operation = ref OperationOf(key, out int index);
        HasStringOrDelete |= KeyTags.TypeOf(tag) == KeyType.String && !PageKey.Is(key);
        int offset = operation.ValueOffset, room = _capacities[index];
        if (length > room && room > 0 && offset + room == _bytes.Length)
        {
            Reserve((_capacities[index] = length) - room);
        }
        else if (length > room)
        {
            // What grows once tends to grow again. Doubling keeps the abandoned copies smaller than the last one.
            room = Math.Clamp(2 * room, length, KeyOperationFormat.ValueBytesMax);
            offset = Reserve(_capacities[index] = room);
            _bytes.Slice(operation.ValueOffset, kept).CopyTo(_bytes.Range(offset, kept));
        }

        operation = operation with
        {
            Kind = KeyOperationKind.Put, ValueOffset = offset, ValueLength = length, ExpiresAt = expiresAt, Tag = tag,
        };
        return _bytes.Range(offset, length);
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        ref var operation = ref OperationOf(key, out _);
        HasStringOrDelete |= !PageKey.Is(key);
        operation = operation with { Kind = KeyOperationKind.Delete, ValueLength = 0, ExpiresAt = 0, Tag = 0 };
    }

    private int Reserve(int bytes)
    {
        if ((long)_bytes.Length + bytes > BytesMax) throw TooLarge();
        UseMemory(2L * bytes); // here and in the record
        _bytes.Reserve(bytes);
        return _bytes.Length - bytes;
    }

    private ref KeyOperation OperationOf(ReadOnlySpan<byte> key, out int index)
    {
        var hash = store.HashOf(key);
        if ((index = _hashes.IndexOf(hash)) < 0)
        {
            UseMemory(OperationBytes);
            index = _operations.Count;
            _hashes.Add(hash);
            _operations.Add(new KeyOperation(KeyOperationKind.Delete, _bytes.Length, key.Length, 0, 0));
            _capacities.Add(0);
            key.CopyTo(_bytes.Range(Reserve(key.Length), key.Length));
        }

        return ref CollectionsMarshal.AsSpan(_operations)[index];
    }
}
