using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Keys.Values;

/// <summary>The file and byte range of a key operation (header, key and value). Packed into 12 bytes, because every key has one.</summary>
internal readonly struct ValueLocation : IEquatable<ValueLocation>
{
    // A record is at most 128 MiB, so an operation's length fits 27 bits; the other five are the expiry flag and the tag.
    private const int LengthBits = 27;
    private const uint LengthMask = (1u << LengthBits) - 1;
    private const uint ExpiryFlag = 1u << LengthBits;
    private const int TagShift = LengthBits + 1;

    /// <summary>Longest operation that can be addressed, in bytes.</summary>
    public const int LengthMax = (int)LengthMask;

    private readonly uint _file;
    private readonly uint _offset;
    private readonly uint _lengthAndFlags;

    public ValueLocation(uint file, uint offset, int length, bool hasExpiry, byte tag = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, LengthMax);
        _file = file;
        _offset = offset;
        _lengthAndFlags = (uint)length | (hasExpiry ? ExpiryFlag : 0) | ((uint)tag << TagShift);
    }

    /// <summary>Number of the file within the shard.</summary>
    public uint File => _file;

    /// <summary>Offset of the key operation's first byte in that file.</summary>
    public uint Offset => _offset;

    /// <summary>Bytes of the whole key operation.</summary>
    public int Length => (int)(_lengthAndFlags & LengthMask);

    public bool HasExpiry => (_lengthAndFlags & ExpiryFlag) != 0;

    /// <inheritdoc cref="KeyOperationView.Tag"/>
    public byte Tag => (byte)(_lengthAndFlags >> TagShift);

    /// <summary>The value's length, assuming that the stored key is the requested one. Only a read can detect a hash collision.</summary>
    public int ValueLength(int keyLength) => Length - KeyOperationFormat.HeaderBytes(HasExpiry) - keyLength;

    public bool Equals(ValueLocation other) =>
        _file == other._file && _offset == other._offset && _lengthAndFlags == other._lengthAndFlags;

    public override bool Equals(object? obj) => obj is ValueLocation other && Equals(other);

    public override int GetHashCode() => HashCode.Combine(_file, _offset, _lengthAndFlags);

    public static bool operator ==(ValueLocation left, ValueLocation right) => left.Equals(right);

    public static bool operator !=(ValueLocation left, ValueLocation right) => !left.Equals(right);

    public override string ToString() => $"file {_file} offset {_offset} length {Length}{(HasExpiry ? " expires" : "")}";
}
