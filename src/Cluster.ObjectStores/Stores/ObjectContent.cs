using System.Buffers;
using System.Security.Cryptography;

namespace Cluster.Storage.Archive.Stores;

/// <summary>
/// Content to upload, with a known length and SHA-256. It can be reopened for each attempt. A store publishes only matching bytes.
/// </summary>
public sealed class ObjectContent
{
    private readonly Func<Stream> _open;

    private ObjectContent(long length, byte[] sha256, Func<Stream> open)
    {
        Length = length;
        Sha256 = sha256;
        _open = open;
    }

    public long Length { get; }

    public ReadOnlyMemory<byte> Sha256 { get; }

    /// <summary>The metadata to store with it. A folder ignores it.</summary>
    internal IEnumerable<KeyValuePair<string, string>> Metadata { get; private init; } = [];

    public static ObjectContent FromBytes(byte[] bytes) =>
        new(bytes.Length, SHA256.HashData(bytes), () => new MemoryStream(bytes, writable: false));

    /// <summary>A prefix of an array with a known hash. The array must not change until the put completes.</summary>
    public static ObjectContent FromBuffer(byte[] buffer, int length, ReadOnlyMemory<byte> sha256) =>
        new(length, sha256.ToArray(), () => new MemoryStream(buffer, 0, length, writable: false));

    /// <summary>A file with a known length and hash. The file must not change.</summary>
    public static ObjectContent FromFile(string path, long length, ReadOnlyMemory<byte> sha256) =>
        new(length, sha256.ToArray(), () =>
            new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, bufferSize: 1));

    /// <summary>Opens a new seekable stream at the start of the content.</summary>
    public Stream Open() => _open();

    /// <summary>The checksum for the transfer. IObjectStore.O2: it is of the very bytes that matched the declared hash. Blocks.</summary>
    internal byte[] CheckedMd5(string name)
    {
        using var body = Open();
        using var sha256 = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var md5 = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        using var buffer = MemoryPool<byte>.Shared.Rent(64 << 10);
        while (body.Read(buffer.Memory.Span) is > 0 and var count)
        {
            sha256.AppendData(buffer.Memory.Span[..count]);
            md5.AppendData(buffer.Memory.Span[..count]);
        }

        Check(name, body.Position, sha256);
        return md5.GetHashAndReset();
    }

    internal void Check(string name, long readBytes, IncrementalHash sha256)
    {
        if (readBytes != Length || !sha256.GetHashAndReset().AsSpan().SequenceEqual(Sha256.Span))
            throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "put", name,
                "the content does not match its declared length and SHA-256");
    }

    /// <summary>Reads the content once to hash it. Blocks.</summary>
    internal static ObjectContent FromStreams(Func<Stream> open, IReadOnlyDictionary<string, string> metadata)
    {
        using var content = open();
        return new(content.Length, SHA256.HashData(content), open) { Metadata = metadata };
    }
}
