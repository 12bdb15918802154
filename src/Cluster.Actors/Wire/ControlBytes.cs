using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Wire;

/// <summary>
/// Guards Hyperion's input, because Hyperion trusts every length and nests without limit. An untrusted message can use memory only in
/// proportion to its size, and cannot crash the process.
/// Invariants:
/// I1 A message's lengths sum to at most its size, since every element and character takes at least one byte.
/// I2 Nothing is read past the end, and nesting uses only a bounded part of the stack.
/// Any four-byte read is treated as a length. The only other such read in <see cref="ControlFields"/> is a string with a one-byte length.
/// </summary>
internal sealed class ControlBytes(byte[] bytes) : MemoryStream(bytes, 0, bytes.Length, writable: false, publiclyVisible: true)
{
    private const int LengthBytes = 4;

    // Hyperion's tags for an array of untagged elements and for a type with field names. The latter is never written here.
    private const int PlainArray = 252;
    private const int VersionedType = 251;

    // About 100 levels; the deepest real message needs 6 KiB. The free stack is not a safe limit, because each level catches and rethrows
    // errors with all inner messages.
    private const int StackBytesMax = 32 * 1024;

    private readonly nint _stack = StackPointer();
    private long _left = bytes.Length;

    // The last two bytes, if each was read alone.
    private (int Before, int Last) _single = (-1, -1);

    public override int ReadByte()
    {
        if (_stack - StackPointer() > StackBytesMax) throw new WireFormatException("a control message nests too deep");
        int value = base.ReadByte();
        if (value < 0) throw new WireFormatException("a control message ends early");
        _single = (_single.Last, value);
        return value;
    }

    public override int Read(byte[] buffer, int offset, int count)
    {
        if (base.Read(buffer, offset, count) < count) throw new WireFormatException("a control message ends early");
        bool isText = _single.Last == LengthBytes + 1 && _single.Before != PlainArray;
        if (count == LengthBytes && !isText) Take(BinaryPrimitives.ReadInt32LittleEndian(buffer.AsSpan(offset)));
        _single = (-1, -1);
        return count;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static unsafe nint StackPointer()
    {
        byte here;
        return (nint)(&here);
    }

    private void Take(int length)
    {
        if (length < 0 || length > _left || _single.Last == VersionedType)
            throw new WireFormatException($"a control message of {Length} bytes declares more data than it contains");
        _left -= length;
    }
}
