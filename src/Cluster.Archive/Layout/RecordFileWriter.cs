using Cluster.Platform.Checksums;
using Cluster.Platform.Memory;
using Cluster.Storage.Errors;
using Cluster.Storage.Log.Segments;

namespace Cluster.Archive.Layout;

/// <summary>
/// Writes encoded, committed records as a file in segment format, for a tail or a restore. The record bytes and hence the digests are
/// preserved; batches, checksums and the segment id are new. Buffers one batch, which <see cref="Finish"/> writes. Blocks.
/// </summary>
internal sealed class RecordFileWriter : IDisposable
{
    /// <summary>The size at which a batch is closed. Its last record may exceed it.</summary>
    private const int BatchBytes = 256 << 10;

    private readonly Stream _target;
    private readonly SegmentHeader _header;
    private byte[] _batch = LargeArrays.Rent(BatchBytes);
    private int _length = BatchHeader.Bytes;
    private int _count;

    /// <param name="target">Left open. The segment header is written immediately.</param>
    /// <param name="header">Has the first record's LSN, and the digest and term before it.</param>
    public RecordFileWriter(Stream target, SegmentHeader header)
    {
        _target = target;
        _header = header;
        (Last, Digest, Term) = (header.First - 1, header.DigestBefore, header.TermBefore);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        header.Write(bytes);
        target.Write(bytes);
        Bytes = SegmentHeader.Bytes;
    }

    /// <summary>Bytes written, excluding the buffered batch.</summary>
    public long Bytes { get; private set; }

    /// <summary>The last record that was appended.</summary>
    public Lsn Last { get; private set; }

    /// <summary>The digest after <see cref="Last"/>.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The term of <see cref="Last"/>.</summary>
    public Term Term { get; private set; }

    public void Append(in RecordView record)
    {
        Invariant.Check(record.Lsn == Last.Next && record.Term >= Term, "LSNs are consecutive");
        if (_count > 0 && _length + record.Length > BatchBytes)
            WriteBatch();
        if (_batch.Length < _length + record.Length)
        {
            var larger = LargeArrays.Rent(_length + record.Length);
            _batch.AsSpan(0, _length).CopyTo(larger);
            LargeArrays.Return(_batch);
            _batch = larger;
        }

        record.Bytes.CopyTo(_batch.AsSpan(_length));
        _length += record.Length;
        _count++;
        Digest = XxHash64.Compute(record.Bytes, Digest);
        Last = record.Lsn;
        Term = record.Term;
    }

    /// <summary>Writes the buffered batch. More records may follow.</summary>
    public void Finish()
    {
        if (_count > 0)
            WriteBatch();
    }

    public void Dispose()
    {
        if (_batch.Length > 0)
            LargeArrays.Return(_batch);
        _batch = [];
    }

    private void WriteBatch()
    {
        var header = new BatchHeader
        {
            Length = _length,
            SegmentId = _header.SegmentId,
            First = Last - (_count - 1),
            Count = _count,
            Commit = Last,
            SyncedThrough = Last - _count,
            Digest = Digest,
        };
        header.Write(_batch);
        _target.Write(_batch.AsSpan(0, _length));
        Bytes += _length;
        _length = BatchHeader.Bytes;
        _count = 0;
    }
}
