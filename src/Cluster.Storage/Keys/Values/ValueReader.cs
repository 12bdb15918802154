using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Keys.Values;

/// <summary>Copies a stored value and verifies its key, because the directory identifies keys only by hash. Any thread.</summary>
internal static class ValueReader
{
    // Operations up to this size are fetched with one read, because a second one costs more than their copy.
    private const int WholeBytesMax = 32 << 10;

    private const int StackBytesMax = 2048;

    /// <summary>A key of this length is read together with its header.</summary>
    private const int UsualKeyBytes = 128;

    public static ValueReadOutcome Read(
        ValueFiles files, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long now, bool mayBlock, ValuePin? pin = null)
    {
        var headerBytes = KeyOperationFormat.HeaderBytes(location.HasExpiry);
        if (location.Length < headerBytes + key.Length)
            return ValueReadOutcome.AnotherKey;
        // Copy only as much as fits in the caller's span.
        var wanted = Math.Min(value.Length, location.ValueLength(key.Length));
        var whole = headerBytes + key.Length + wanted;
        return whole <= WholeBytesMax
            ? ReadStart(files, location, key, value[..wanted], now, mayBlock, pin)
            : ReadRange(files, location, key, 0, value, out _, now, mayBlock, pin);
    }

    /// <summary>Copies the key of a stored value, or as much of it as the span holds.</summary>
    public static ValueReadOutcome ReadKey(
        ValueFiles files, ValueLocation location, Span<byte> key, out int keyLength, long now, bool mayBlock, ValuePin? pin = null)
    {
        keyLength = 0;
        var headerBytes = KeyOperationFormat.HeaderBytes(location.HasExpiry);
        if (location.Length < headerBytes)
            return Missing(mayBlock);
        Span<byte> header = stackalloc byte[Math.Min(location.Length, headerBytes + UsualKeyBytes)];
        try
        {
            if (!Fetch(files, location, 0, header, mayBlock, pin))
                return Missing(mayBlock);
        }
        catch (StorageException error) when (error.Notice is not null)
        {
            // The damage may lie in the value only.
            header = header[..headerBytes];
            if (!Fetch(files, location, 0, header, mayBlock, pin))
                return Missing(mayBlock);
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(header[KeyOperationFormat.KeyLengthOffset..]);
        if (length > (uint)(location.Length - headerBytes))
            return Missing(mayBlock);
        key = key[..(int)Math.Min(length, (uint)key.Length)];
        if (headerBytes + key.Length <= header.Length)
            header.Slice(headerBytes, key.Length).CopyTo(key);
        else if (!Fetch(files, location, headerBytes, key, mayBlock, pin))
            return Missing(mayBlock);
        keyLength = (int)length;
        return location.HasExpiry && now != 0 && BinaryPrimitives.ReadInt64LittleEndian(header[KeyOperationFormat.ExpiryOffset..]) <= now
            ? ValueReadOutcome.Expired
            : ValueReadOutcome.Copied;
    }

    /// <summary>
    /// Copies as much of the value as fits, starting at <paramref name="offset"/>. Takes two reads: one for the header and key, one for the
    /// range.
    /// </summary>
    public static ValueReadOutcome ReadRange(
        ValueFiles files, ValueLocation location, ReadOnlySpan<byte> key, int offset, Span<byte> part, out int copied, long now,
        bool mayBlock, ValuePin? pin = null)
    {
        copied = 0;
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var outcome = ReadStart(files, location, key, [], now, mayBlock, pin);
        if (outcome != ValueReadOutcome.Copied)
            return outcome;
        var count = Math.Min(part.Length, Math.Max(0, location.ValueLength(key.Length) - offset));
        var start = location.Length - location.ValueLength(key.Length) + offset;
        if (count > 0 && !Fetch(files, location, start, part[..count], mayBlock, pin))
            return Missing(mayBlock);
        copied = count;
        return ValueReadOutcome.Copied;
    }

    /// <summary>One read for the header, the key, and the start of the value that fills <paramref name="value"/>.</summary>
    [SkipLocalsInit]
    private static ValueReadOutcome ReadStart(
        ValueFiles files, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long now, bool mayBlock, ValuePin? pin)
    {
        var whole = KeyOperationFormat.HeaderBytes(location.HasExpiry) + key.Length + value.Length;
        if (location.Length < whole)
            return ValueReadOutcome.AnotherKey;
        var rented = whole > StackBytesMax ? ArrayPool<byte>.Shared.Rent(whole) : null;
        var buffer = rented is null ? stackalloc byte[whole] : rented.AsSpan(0, whole);
        var outcome = Fetch(files, location, 0, buffer, mayBlock, pin) ? Judge(buffer, location, key, now) : Missing(mayBlock);
        if (outcome == ValueReadOutcome.Copied)
            buffer[^value.Length..].CopyTo(value);
        if (rented is not null)
            ArrayPool<byte>.Shared.Return(rented);
        return outcome;
    }

    /// <summary>Returns Copied if the header and key at the start of <paramref name="head"/> match and the value has not expired.</summary>
    private static ValueReadOutcome Judge(ReadOnlySpan<byte> head, ValueLocation location, ReadOnlySpan<byte> key, long now)
    {
        var keyLength = BinaryPrimitives.ReadUInt32LittleEndian(head[KeyOperationFormat.KeyLengthOffset..]);
        if (keyLength != (uint)key.Length || !head.Slice(KeyOperationFormat.HeaderBytes(location.HasExpiry), key.Length).SequenceEqual(key))
            return ValueReadOutcome.AnotherKey;
        if (location.HasExpiry && now != 0
            && BinaryPrimitives.ReadInt64LittleEndian(head[KeyOperationFormat.ExpiryOffset..]) <= now)
            return ValueReadOutcome.Expired;
        return ValueReadOutcome.Copied;
    }

    private static bool Fetch(
        ValueFiles files, ValueLocation location, int offset, Span<byte> target, bool mayBlock, ValuePin? pin = null) =>
        pin is not null ? pin.TryRead(location, offset, target)
        : mayBlock ? files.TryRead(location, offset, target) : files.TryReadFromMemory(location, offset, target);

    private static ValueReadOutcome Missing(bool mayBlock) => mayBlock ? ValueReadOutcome.Gone : ValueReadOutcome.NotInMemory;
}
