using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.CompilerServices;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>
/// A few unsigned numbers, each as its length and its big-endian bytes without leading zeros. The bytes sort as the numbers do, so they
/// serve as keys of a <see cref="Tree"/>.
/// </summary>
internal struct PackedNumbers
{
    private const int NumbersMax = 7;

    private readonly int _length;
    private Bytes _bytes;

    public PackedNumbers(params ReadOnlySpan<ulong> numbers)
    {
        foreach (ulong number in numbers)
        {
            int length = sizeof(ulong) - BitOperations.LeadingZeroCount(number) / 8;
            _bytes[_length++] = (byte)length;
            while (length-- > 0) _bytes[_length++] = (byte)(number >> (8 * length));
        }
    }

    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Span => _bytes[.._length];

    [InlineArray(NumbersMax * (1 + sizeof(ulong)))]
    private struct Bytes
    {
        private byte _first;
    }
}

/// <summary>Reads what <see cref="PackedNumbers"/> has written.</summary>
internal ref struct PackedReader(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = bytes;

    public ulong Number()
    {
        ulong number = 0;
        foreach (byte next in Rest.Slice(1, Rest[0])) number = number << 8 | next;
        Rest = Rest[(1 + Rest[0])..];
        return number;
    }

    /// <summary>A number that is left out while it is 0.</summary>
    public ulong OptionalNumber() => Rest.IsEmpty ? 0 : Number();

    public StreamId Id() => new(Number(), Number());
}
