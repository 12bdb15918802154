using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Lz4;

namespace Cluster.Archive.Layout;

/// <summary>Encodes archive content (compress, then encrypt) and decodes it again.</summary>
internal static class ArchiveContent
{
    private const int CopyBytes = 256 << 10;

    /// <summary>
    /// Encodes all of <paramref name="plain"/> into <paramref name="target"/> and returns its entry for the side object. Blocks.
    /// </summary>
    public static ArchiveFile Encode(
        Stream plain, Stream target, string name, ArchiveEncoding encoding, IReadOnlyList<AgeRecipient> recipients)
    {
        using var hashed = new HashingStream(target);
        using var age = encoding.HasFlag(ArchiveEncoding.Age) ? new AgeWriter(hashed, recipients) : null;
        using var lz4 = encoding.HasFlag(ArchiveEncoding.Lz4) ? new Lz4FrameWriter(age ?? (Stream)hashed) : null;
        plain.CopyTo(lz4 ?? age ?? (Stream)hashed, CopyBytes);
        lz4?.Finish();
        age?.Finish();
        return new ArchiveFile(name, hashed.Bytes, hashed.Hash());
    }

    /// <summary>Reads from the result block and throw the decoders' errors.</summary>
    public static DecodedContent Decode(Stream stored, ArchiveEncoding encoding, IReadOnlyList<AgeIdentity> identities)
    {
        var age = encoding.HasFlag(ArchiveEncoding.Age) ? AgeReader.Open(stored, identities) : null;
        var lz4 = encoding.HasFlag(ArchiveEncoding.Lz4) ? new Lz4FrameReader(age ?? stored) : null;
        return new DecodedContent(lz4 ?? age ?? stored, age, lz4);
    }
}

/// <summary>A decoded stream. Disposing it frees the decoders and leaves the source open.</summary>
internal sealed class DecodedContent : IDisposable
{
    private readonly AgeReader? _age;
    private readonly Lz4FrameReader? _lz4;

    internal DecodedContent(Stream plain, AgeReader? age, Lz4FrameReader? lz4) => (Plain, _age, _lz4) = (plain, age, lz4);

    public Stream Plain { get; }

    public void Dispose()
    {
        _lz4?.Dispose();
        _age?.Dispose();
    }
}
