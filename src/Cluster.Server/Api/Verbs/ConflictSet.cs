using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Cluster.Server.Api.Verbs;

/// <summary>
/// The items that the preview of an undo has found in conflict, as short hashes. They travel through the page to the confirmed undo,
/// which leaves them alone. An item with the hash of another is only one conflict more.
/// </summary>
internal sealed class ConflictSet
{
    private const int CountMax = 100_000;

    private readonly HashSet<long> _hashes = [];

    public bool IsEmpty => _hashes.Count == 0;

    /// <summary>It takes no more, so it may lack some.</summary>
    public bool IsFull => _hashes.Count >= CountMax;

    /// <summary>Takes the result of <see cref="ToBytes"/>.</summary>
    public static ConflictSet Read(ReadOnlySpan<byte> bytes)
    {
        var set = new ConflictSet();
        for (; bytes.Length >= sizeof(long); bytes = bytes[sizeof(long)..]) set._hashes.Add(BinaryPrimitives.ReadInt64LittleEndian(bytes));
        return set;
    }

    public void Add(string item)
    {
        if (!IsFull) _hashes.Add(HashOf(item));
    }

    public bool Contains(string item) => !IsEmpty && _hashes.Contains(HashOf(item));

    public byte[] ToBytes()
    {
        byte[] bytes = new byte[_hashes.Count * sizeof(long)];
        foreach (var (index, hash) in _hashes.Index()) BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(index * sizeof(long)), hash);
        return bytes;
    }

    private static long HashOf(string item) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(item)));
}
