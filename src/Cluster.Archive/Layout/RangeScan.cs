using Cluster.Platform.Checksums;
using Cluster.Storage.Log.Segments;

namespace Cluster.Archive.Layout;

/// <summary>Receives every record of a scan, in order.</summary>
internal delegate void ArchivedRecordVisitor(in RecordView record);

/// <summary>
/// Reads a whole file in segment format and computes its side object metadata. Used both to create and to verify side objects. Validates
/// checksums, LSNs, terms and digests. Trailing bytes are damage, because archived files have no padding.
/// </summary>
internal static class RangeScan
{
    /// <param name="plain">Positioned at the start of the file. Read exactly to the file's end.</param>
    /// <param name="bytes">The file's length.</param>
    /// <param name="last">Its last record.</param>
    /// <param name="cluster">The expected cluster id.</param>
    /// <param name="offset">The file's offset in the decoded object, stored in the result.</param>
    /// <param name="name">Used in error messages.</param>
    /// <param name="also">
    /// LSNs to mark in addition to the <see cref="ArchiveMarks"/>: snapshot ends, so that their chains continue in this object.
    /// </param>
    /// <exception cref="ArchiveException">It is damaged, or ends with another record.</exception>
    public static ArchiveRange Read(
        Stream plain, long bytes, Lsn last, Guid cluster, long offset, string name, IEnumerable<Lsn>? also = null,
        ArchivedRecordVisitor? visitor = null)
    {
        using var file = new StreamDataFile(plain, bytes, name);
        Span<byte> head = stackalloc byte[SegmentHeader.Bytes];
        if (file.Read(0, head) < head.Length || !SegmentHeader.TryRead(head, out var header))
            throw new ArchiveException(name, FormattableString.Invariant($"no valid segment header at offset {offset}"));
        if (header.ClusterId != cluster)
            throw new ArchiveException(name, $"it belongs to cluster {header.ClusterId}");
        if (last < header.First)
            throw new ArchiveException(name, FormattableString.Invariant($"its first LSN {header.First} is after its last LSN {last}"));

        var scan = new Progress(header, last, also ?? [], visitor);
        using var scanner = new BatchScanner(file, header);
        while (true)
        {
            var digest = scanner.Digest;
            if (!scanner.TryNext(out _, out var batch))
                break;
            scan.Batch(batch, digest);
        }

        if (scanner.Damage is { } damage)
            throw new ArchiveException(
                name, FormattableString.Invariant($"damage at offset {offset + scanner.Offset}, LSN {scanner.NextLsn}: {damage}"));
        if (scanner.Offset != bytes || scanner.NextLsn != last.Next)
            throw new ArchiveException(
                name, FormattableString.Invariant($"its records end with LSN {scanner.NextLsn - 1} at offset {offset + scanner.Offset}"));
        return scan.Result(bytes, offset);
    }

    /// <summary>Compares a scanned range with its side object's entry, ignoring the offset.</summary>
    public static bool IsSame(ArchiveRange found, ArchiveRange said) =>
        found.Shard == said.Shard && found.First == said.First && found.Last == said.Last && found.TermBefore == said.TermBefore
        && found.FirstTime == said.FirstTime && found.LastTime == said.LastTime
        && (said.Jumps is null || (said.Jumps.SequenceEqual(found.Jumps ?? []) && said.ExpiryOffsets.SequenceEqual(found.ExpiryOffsets)))
        && found.Marks.SequenceEqual(said.Marks) && found.Terms.SequenceEqual(said.Terms) && found.Phases.SequenceEqual(said.Phases);

    private sealed class Progress(SegmentHeader header, Lsn last, IEnumerable<Lsn> also, ArchivedRecordVisitor? visitor)
    {
        private readonly List<Lsn> _positions = ArchiveMarks.Positions(header.First - 1, last, also);
        private readonly List<ArchiveMark> _marks = [new(header.First - 1, header.DigestBefore)];
        private readonly RangeBuilder _range = new(header);

        public void Batch(ReadOnlySpan<byte> batch, ulong digest)
        {
            for (var rest = batch[BatchHeader.Bytes..]; rest.Length > 0;)
            {
                var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
                digest = XxHash64.Compute(record.Bytes, digest);
                _range.Add(record);
                if (_marks.Count < _positions.Count && record.Lsn == _positions[_marks.Count])
                    _marks.Add(new ArchiveMark(record.Lsn, digest));
                visitor?.Invoke(record);
                rest = rest[record.Length..];
            }
        }

        public ArchiveRange Result(long bytes, long offset) => _range.Build(last, _marks, offset, bytes);
    }
}
