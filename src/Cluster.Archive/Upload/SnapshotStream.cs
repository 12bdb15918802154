using Cluster.Storage.Snapshots;

namespace Cluster.Storage.Archive.Upload;

/// <summary>Streams a leased snapshot in archive form: its manifest, then its files in order, without framing.</summary>
internal sealed class SnapshotStream(SnapshotLease lease) : ForwardStream
{
    private SnapshotPosition _position;
    private long _partLeft;

    public bool IsAtEnd => _position.File >= lease.FileCount;

    public override bool CanRead => true;

    /// <summary>Limits the stream to this many more bytes, until the next call.</summary>
    public void BeginPart(long bytes) => _partLeft = bytes;

    public override int Read(Span<byte> buffer)
    {
        if (IsAtEnd || _partLeft == 0)
            return 0;
        var left = lease.LengthOf(_position.File) - _position.Offset;
        var count = (int)Math.Min(Math.Min(left, buffer.Length), _partLeft);
        lease.Read(_position, buffer[..count]);
        _partLeft -= count;
        _position = count < left ? _position with { Offset = _position.Offset + count } : new SnapshotPosition(_position.File + 1, 0);
        while (!IsAtEnd && lease.LengthOf(_position.File) == 0)
            _position = new SnapshotPosition(_position.File + 1, 0);
        return count;
    }
}
