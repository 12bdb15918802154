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

    /// <summary>The x-amz-meta headers to store with it. A folder ignores them.</summary>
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

    /// <summary>Reads the content once to hash it. Blocks.</summary>
    internal static ObjectContent FromStreams(Func<Stream> open, IReadOnlyDictionary<string, string> metadata)
    {
        using var content = open();
        return new(content.Length, SHA256.HashData(content), open) { Metadata = metadata };
    }
}
