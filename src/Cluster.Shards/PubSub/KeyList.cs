using System.Buffers.Binary;
using Cluster.Commands.Protocol;
using Cluster.Shards.Wire;

namespace Cluster.Shards.PubSub;

/// <summary>Keys in their wire form, each with an i32 length before it. It is its own enumerator.</summary>
internal ref struct KeyList(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public ReadOnlySpan<byte> Current { get; private set; }

    public static void Append(ByteBuffer to, ReadOnlySpan<byte> key)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to.Reserve(sizeof(int)), key.Length);
        to.Append(key);
    }

    public readonly KeyList GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_rest.IsEmpty) return false;
        if (!BinaryPrimitives.TryReadInt32LittleEndian(_rest, out int length) || (uint)length > _rest.Length - sizeof(int))
            throw new WireFormatException("a key is longer than its list");
        Current = _rest.Slice(sizeof(int), length);
        _rest = _rest[(sizeof(int) + length)..];
        return true;
    }
}
