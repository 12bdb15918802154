using System.Runtime.InteropServices;
using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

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

    private const int KeptMax = 1024;

    /// <summary>Enough for a run of changes in a large sorted set.</summary>
    private const int KeptBytesMax = 64 << 10;

    private readonly PooledBytes _bytes = new();
    private readonly List<KeyOperation> _operations = [];

    /// <summary>The room of each operation's value.</summary>
    private readonly List<int> _capacities = [];

    private KeyList<KeyHash> _hashes = new();

    public ReadOnlySpan<byte> Bytes => _bytes.Written;

    public ReadOnlySpan<KeyOperation> Operations => CollectionsMarshal.AsSpan(_operations);

    /// <summary>Those of the operations' keys.</summary>
    public ReadOnlySpan<KeyHash> Hashes => _hashes.Keys;

    /// <summary>A key has been deleted or given a string. A change feed must show that, whatever follows.</summary>
    public bool HasStringOrDelete { get; private set; }

    public static CommandLimitException TooLarge() => new("ERR the transaction is too large");

    /// <summary>Whether the location came from <see cref="TryFind"/>.</summary>
    public static bool Holds(ValueLocation location) => location.File == StagedFile;

    /// <summary>Whether a value of that size can be added, with room to spare in the record.</summary>
    public bool HasRoom(int bytes) => _bytes.Length + bytes < KeyOperationFormat.ValueBytesMax;

    public void Clear()
    {
        HasStringOrDelete = false;
        _operations.Clear();
        _capacities.Clear();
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

    public ReadOnlySpan<byte> KeyOf(in KeyOperation operation) => _bytes.Slice(operation.KeyOffset, operation.KeyLength);

    public ReadOnlySpan<byte> ValueOf(ValueLocation location)
    {
        ref readonly var operation = ref Operations[(int)location.Offset];
        return _bytes.Slice(operation.ValueOffset, operation.ValueLength);
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0, byte tag = 0)
    {
        if (value.Length > KeyOperationFormat.ValueBytesMax) throw new CommandLimitException("ERR key or value too large");
        ref var operation = ref OperationOf(key, out int index);
        HasStringOrDelete |= tag == 0 && !PageKey.Is(key);
        int offset = operation.ValueOffset, room = _capacities[index];
        if (value.Length > room)
        {
            // A page that a script writes again and again tends to grow.
            room = room == 0 ? value.Length : value.Length + Math.Min(value.Length, 4096);
            offset = Reserve(_capacities[index] = room);
        }

        value.CopyTo(_bytes.Range(offset, value.Length));
        operation = operation with
        {
            Kind = KeyOperationKind.Put, ValueOffset = offset, ValueLength = value.Length, ExpiresAt = expiresAt, Tag = tag,
        };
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
        _bytes.Reserve(bytes);
        return _bytes.Length - bytes;
    }

    private ref KeyOperation OperationOf(ReadOnlySpan<byte> key, out int index)
    {
        var hash = store.HashOf(key);
        if ((index = _hashes.IndexOf(hash)) < 0)
        {
            index = _operations.Count;
            _hashes.Add(hash);
            _operations.Add(new KeyOperation(KeyOperationKind.Delete, _bytes.Length, key.Length, 0, 0));
            _capacities.Add(0);
            key.CopyTo(_bytes.Range(Reserve(key.Length), key.Length));
        }

        return ref CollectionsMarshal.AsSpan(_operations)[index];
    }
}
