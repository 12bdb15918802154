using Cluster.ObjectStores;
using Cluster.Storage.Snapshots;

namespace Cluster.Archive.Upload;

/// <summary>A part of a snapshot's stream, which is its manifest and then its files in order, without framing.</summary>
internal readonly record struct SnapshotPart(SnapshotPosition Start, long Bytes)
{
    /// <summary>The uncompressed size of a part, which is the unit of retry.</summary>
    public const long BytesMax = 64 << 20;

    /// <param name="layerBytes">
    /// If not null, each file of more than a 64th of this gets parts of its own, of this size. They then stay the same from snapshot to
    /// snapshot, whatever happens to other files.
    /// </param>
    public static List<SnapshotPart> Of(SnapshotLease lease, long? layerBytes)
    {
        var parts = new List<SnapshotPart>();
        var hasRoom = false;
        for (var file = 0; file < lease.FileCount; file++)
        {
            var length = lease.LengthOf(file);
            var isAlone = file > 0 && length > layerBytes / 64;
            for (long offset = 0, count; offset < length; offset += count)
            {
                if (isAlone || !hasRoom)
                    parts.Add(new(new SnapshotPosition(file, offset), 0));
                count = Math.Min(length - offset, (isAlone ? layerBytes.GetValueOrDefault() : BytesMax) - parts[^1].Bytes);
                parts[^1] = parts[^1] with { Bytes = parts[^1].Bytes + count };
                hasRoom = !isAlone && parts[^1].Bytes < BytesMax;
            }
        }

        return parts;
    }
}

/// <summary>Reads one part of a leased snapshot.</summary>
internal sealed class SnapshotStream(SnapshotLease lease, SnapshotPart part) : ForwardStream
{
    private SnapshotPosition _position = part.Start;
    private long _left = part.Bytes;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        if (_left == 0)
            return 0;
        while (_position.Offset == lease.LengthOf(_position.File))
            _position = new SnapshotPosition(_position.File + 1, 0);
        var count = (int)Math.Min(Math.Min(lease.LengthOf(_position.File) - _position.Offset, buffer.Length), _left);
        lease.Read(_position, buffer[..count]);
        (_position, _left) = (_position with { Offset = _position.Offset + count }, _left - count);
        return count;
    }
}
