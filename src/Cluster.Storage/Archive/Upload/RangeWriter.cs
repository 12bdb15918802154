using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Log;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Copies committed records into a file in segment format and returns their side object metadata. The result equals that of a
/// <see cref="RangeScan"/>, without a second read.
/// </summary>
internal static class RangeWriter
{
    private const int SliceBytes = 1 << 20;

    /// <param name="target">Left open.</param>
    /// <param name="offset">The file's offset within the object.</param>
    /// <param name="from">The record before the first.</param>
    /// <param name="through">The last record to copy. Must be committed.</param>
    /// <param name="bytesMax">Copying stops early after the record that reaches this size.</param>
    /// <param name="stamp">Cluster, id and time of the file.</param>
    /// <param name="also">See <see cref="MarkCollector"/>.</param>
    /// <param name="end">The last record that was written.</param>
    public static ArchiveRange Write(
        Stream target, long offset, ArchiveSource source, LogPoint from, Lsn through, long bytesMax, in FileStamp stamp,
        IReadOnlySet<Lsn> also, out LogPoint end)
    {
        Invariant.Check(through > from.Lsn && through <= source.Committed, "only committed records leave a node");
        var header = new SegmentHeader(source.Shard, stamp.Id, from.Lsn.Next, from.Digest, from.Term, stamp.Cluster, stamp.CreatedAt);
        using var writer = new RecordFileWriter(target, header);
        var marks = new MarkCollector(new ArchiveMark(from.Lsn, from.Digest), also);
        var terms = new List<TermStart>();
        var times = new RangeTimes();
        while (writer.Last < through && writer.Bytes < bytesMax)
        {
            using var slice = source.Read(writer.Last, (int)Math.Min(SliceBytes, bytesMax))
                ?? throw new LogReleasedException(writer.Last.Next, source.First);
            for (var i = 0; i < slice.RangeCount; i++)
            {
                for (var rest = slice.Range(i); rest.Length > 0 && writer.Last < through;)
                {
                    var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
                    if (terms.Count == 0 || record.Term != writer.Term)
                        terms.Add(new TermStart(record.Term, record.Lsn));
                    writer.Append(record);
                    marks.Add(record.Lsn, writer.Digest);
                    times.Add(record);
                    rest = rest[record.Length..];
                }
            }
        }

        writer.Finish();
        end = new LogPoint(writer.Last, writer.Digest, writer.Term);
        return new ArchiveRange
        {
            Shard = source.Shard,
            First = from.Lsn.Next,
            Last = end.Lsn,
            Marks = marks.Take(),
            TermBefore = from.Term,
            Terms = terms,
            FirstTime = times.First,
            LastTime = times.Last,
            Jumps = times.Jumps,
            ExpiryOffsets = times.ExpiryOffsets,
            Offset = offset,
            Bytes = writer.Bytes,
        };
    }
}

/// <param name="Id">A random file id.</param>
/// <param name="CreatedAt">µs since 1970.</param>
internal readonly record struct FileStamp(Guid Cluster, ulong Id, long CreatedAt);
