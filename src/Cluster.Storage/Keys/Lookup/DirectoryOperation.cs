using System.Runtime.InteropServices;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Lookup;

internal enum DirectoryOperationKind : byte
{
    Put,
    Remove,
    Clear,
}

/// <summary>
/// A directory change with its key already hashed. The file number is passed with the list, which keeps this at 32 bytes: recovery holds
/// many.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly struct DirectoryOperation
{
    // Above the 27 bits of a length.
    private const uint ExpiryFlag = 1u << 27;
    private const int TagShift = 28;
    private const uint LengthMask = ValueLocation.LengthMax;

    /// <summary>No put is that long. It marks another kind, which then stands in the offset.</summary>
    private const uint NoPut = uint.MaxValue;

    public readonly KeyHash Hash;
    public readonly long ExpiresAt;
    private readonly uint _offset;
    private readonly uint _packed;

    private DirectoryOperation(in KeyHash hash, uint offset, uint packed, long expiresAt)
    {
        Hash = hash;
        ExpiresAt = expiresAt;
        _offset = offset;
        _packed = packed;
    }

    public DirectoryOperationKind Kind => _packed == NoPut ? (DirectoryOperationKind)_offset : DirectoryOperationKind.Put;

    public static DirectoryOperation Put(in KeyHash hash, uint offset, int length, bool hasExpiry, long expiresAt, byte tag = 0) =>
        new(hash, offset, (uint)length | (hasExpiry ? ExpiryFlag : 0) | ((uint)tag << TagShift), expiresAt);

    public static DirectoryOperation Remove(in KeyHash hash) => new(hash, (uint)DirectoryOperationKind.Remove, NoPut, 0);

    public static DirectoryOperation Clear() => new(default, (uint)DirectoryOperationKind.Clear, NoPut, 0);

    public ValueLocation Location(uint file) =>
        new(file, _offset, (int)(_packed & LengthMask), (_packed & ExpiryFlag) != 0, (byte)(_packed >> TagShift));
}
