using Cluster.Storage.Integrity;
using Cluster.Storage.Keys.DataFiles;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// The content of one snapshot file. Stays readable and unchanged until disposed, even if the file is renamed or unlinked.
/// </summary>
internal abstract class PinnedFile(SnapshotFile file) : IDisposable
{
    private int _disposed;

    public SnapshotFile File => file;

    /// <summary>
    /// Fills the span. Blocks. Throws <see cref="StorageFailedException"/>, or <see cref="WalCorruptException"/> at damage.
    /// </summary>
    public abstract void Read(long offset, Span<byte> destination);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
            Release();
    }

    protected abstract void Release();
}

/// <summary>A whole data file. Takes ownership of the caller's reference.</summary>
internal sealed class PinnedDataFile(DataFile file) : PinnedFile(new SnapshotFile(SnapshotFileKind.Data, file.Info.Name, file.Info.Bytes))
{
    public override void Read(long offset, Span<byte> destination)
    {
        if (!file.Checked.TryRead(offset, destination))
            throw new WalCorruptException(file.File.Path, offset, file.Info.First, "the file has been truncated");
    }

    protected override void Release() => file.Release();
}

/// <summary>An in-memory copy of a small file that may be replaced on disk.</summary>
internal sealed class PinnedBytes(SnapshotFileKind kind, string name, byte[] content)
    : PinnedFile(new SnapshotFile(kind, name, content.Length))
{
    public override void Read(long offset, Span<byte> destination) => content.AsSpan((int)offset, destination.Length).CopyTo(destination);

    protected override void Release()
    {
    }
}

/// <summary>A prefix of a segment. Takes ownership of the caller's reference.</summary>
/// <param name="tail">Replaces the last bytes of the prefix.</param>
internal sealed class PinnedSegment(Segment segment, Lsn last, long length, ReadOnlyMemory<byte> tail = default)
    : PinnedFile(new SnapshotFile(SnapshotFileKind.Segment, new SegmentName(segment.First, last).ToString(), length))
{
    public override void Read(long offset, Span<byte> destination)
    {
        var count = destination.Length;
        if (!segment.Checked.TryRead(offset, destination))
            throw new WalCorruptException(segment.Path, offset, segment.First, "the file has been truncated");
        var inTail = offset + count - (File.Length - tail.Length);
        var overlap = (int)Math.Clamp(inTail, 0, count);
        if (overlap > 0)
            tail.Span.Slice((int)inTail - overlap, overlap).CopyTo(destination[^overlap..]);
    }

    protected override void Release() => segment.Release();
}

/// <summary>What follows the damage in a merged segment, as a segment of its own. Takes ownership of the caller's reference.</summary>
/// <param name="from">Where the file continues the borrowed records.</param>
internal sealed class PinnedSegmentEnd(Segment segment, BorrowedRecords rest, Term termBefore, long from) : PinnedFile(new SnapshotFile(
    SnapshotFileKind.Segment, new SegmentName(rest.First, segment.Last).ToString(),
    SegmentHeader.Bytes + rest.Batch.Length + segment.WrittenBytes - from))
{
    public override void Read(long offset, Span<byte> destination)
    {
        var headBytes = SegmentHeader.Bytes + rest.Batch.Length;
        var count = (int)Math.Clamp(headBytes - offset, 0, destination.Length);
        if (count > 0)
        {
            var head = new byte[headBytes];
            segment.Header.WithStart(segment.Header.SegmentId, rest.First, rest.DigestBefore, termBefore)
                .Write(head.AsSpan(0, SegmentHeader.Bytes));
            rest.Batch.CopyTo(head, SegmentHeader.Bytes);
            head.AsSpan((int)offset, count).CopyTo(destination);
        }

        if (!segment.Checked.TryRead(from + offset + count - headBytes, destination[count..]))
            throw new WalCorruptException(segment.Path, from, rest.First, "the file has been truncated");
    }

    protected override void Release() => segment.Release();
}
