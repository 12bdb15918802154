using Cluster.Storage.Log.Segments;

namespace Cluster.Archive.Upload;

/// <summary>Keeps a sealed segment readable until disposed, even if it is unlinked.</summary>
internal sealed class SealedSource(Segment segment) : IDisposable
{
    public Lsn First => segment.First;

    public Lsn Last => segment.Last;

    public long Bytes => segment.WrittenBytes;

    /// <summary>Streams the written part of the file.</summary>
    public Stream Open() => new DataFileStream(segment.Checked, segment.WrittenBytes);

    public void Dispose() => segment.Release();
}
