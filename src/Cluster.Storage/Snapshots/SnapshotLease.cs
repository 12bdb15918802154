using Cluster.Storage.Log.Reading;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// The sender's side of a snapshot. Keeps all files of the manifest readable until disposed (S13), even if the shard releases or rewrites
/// them. One lease serves any number of concurrent readers.
/// </summary>
internal sealed class SnapshotLease : IDisposable
{
    private readonly PinnedFile[] _files;
    private readonly byte[] _encoded;

    internal SnapshotLease(SnapshotManifest manifest, List<PinnedFile> files, LogPin pin)
    {
        Manifest = manifest;
        Pin = pin;
        _files = [.. files];
        _encoded = manifest.Encode();
        Bytes = _encoded.Length + manifest.FileBytes;
    }

    public SnapshotManifest Manifest { get; }

    /// <summary>The size of the stream, excluding chunk headers.</summary>
    public long Bytes { get; }

    /// <summary>
    /// Retains the records after <see cref="SnapshotManifest.Last"/> for the new replica. Advance it as that replica acknowledges them. If
    /// it is revoked, the snapshot can still be sent, but the receiver may be unable to catch up.
    /// </summary>
    public LogPin Pin { get; }

    /// <summary>How many files the stream has, the manifest included.</summary>
    internal int FileCount => _files.Length + 1;

    /// <summary>Releases the files and the log pin. All readers must have finished.</summary>
    public void Dispose()
    {
        Pin.Dispose();
        foreach (var file in _files)
            file.Dispose();
    }

    internal long LengthOf(int file) => file == 0 ? _encoded.Length : _files[file - 1].File.Length;

    internal void Read(SnapshotPosition position, Span<byte> destination)
    {
        if (position.File == 0)
            _encoded.AsSpan((int)position.Offset, destination.Length).CopyTo(destination);
        else
            _files[position.File - 1].Read(position.Offset, destination);
    }
}
