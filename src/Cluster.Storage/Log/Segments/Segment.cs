using Cluster.Storage.Integrity;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Segments;

/// <summary>
/// The in-memory state of a segment file. The log's owner decides its layout; the writer creates, extends and seals it. Readers on any
/// thread call <see cref="TryAcquire"/>, which keeps the file readable until they release it, even if it is unlinked.
/// </summary>
internal sealed class Segment(int number, SegmentHeader header, DamageList damage)
{
    private readonly Lock _gate = new();
    private readonly List<SeekEntry> _seek = [];
    private ReferenceCount _references = new();
    private long _writtenBytes;
    private long _last;

    /// <summary>A batch start, the first LSN there and the digest before it.</summary>
    internal readonly record struct SeekEntry(Lsn First, long Offset, ulong DigestBefore);

    /// <summary>The spacing of seek entries in the file. Each takes 24 bytes of memory.</summary>
    private const int SeekStepBytes = 64 << 10;

    public int Number => number;

    public SegmentHeader Header => header;

    public Lsn First => header.First;

    /// <summary>The last record written to the file; First.Value - 1 while there is none. Any thread.</summary>
    public Lsn Last => new(Volatile.Read(ref _last));

    /// <summary>End of the last batch written. Any thread.</summary>
    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    /// <summary>Null until the writer has created the file. Whoever reads from it verifies whole batches.</summary>
    public IDataFile? File => Checked.File;

    public CheckedFile Checked { get; } = new((uint)number, header.SegmentId, new ExtentTable(), damage);

    public string Path { get => Checked.Path; set => Checked.Path = value; }

    public bool IsSealed { get; set; }

    /// <summary>Set by a holder once the file's deletion is durable. It gets the file after the last reader.</summary>
    public FileReclaimer? Reclaimer { get; set; }

    public void Attach(IDataFile file, string path)
    {
        Volatile.Write(ref _last, header.First.Value - 1);
        Volatile.Write(ref _writtenBytes, SegmentHeader.Bytes);
        Path = path;
        Checked.File = file;
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        header.Write(bytes);
        Checked.Extents.Add(Extent.OfFrame(0, bytes));
    }

    /// <summary>Notes that a batch is now in the file. Called by the writer or by recovery.</summary>
    public void Written(Lsn first, Lsn last, long offset, ReadOnlySpan<byte> batch, ulong digestBefore)
    {
        Checked.Extents.AddBatch(offset, batch, digestBefore);
        lock (_gate)
        {
            if (_seek.Count == 0 || offset - _seek[^1].Offset >= SeekStepBytes)
                _seek.Add(new SeekEntry(first, offset, digestBefore));
        }

        // Order matters: a reader that sees the LSN must also see its bytes. Truncation uses the reverse order.
        Volatile.Write(ref _writtenBytes, offset + batch.Length);
        Volatile.Write(ref _last, last.Value);
    }

    /// <summary>Sets the end of a segment that recovery restored without reading it.</summary>
    public void Restored(Lsn last, long length, IReadOnlyList<BatchPlace> batches, ulong digestAfter)
    {
        var from = new BatchPlace(First, SegmentHeader.Bytes, header.DigestBefore);
        foreach (var to in batches.Append(new BatchPlace(last.Next, length, digestAfter)).Where(to => to.Offset > from.Offset))
        {
            Checked.Extents.Add(new Extent(ExtentKind.Batches, from.Offset, (int)(to.Offset - from.Offset))
            {
                First = from.First,
                Last = to.First - 1,
                DigestBefore = from.DigestBefore,
                DigestAfter = to.DigestBefore,
            });
            from = to;
        }

        lock (_gate)
        {
            foreach (var batch in batches)
                _seek.Add(new SeekEntry(batch.First, batch.Offset, batch.DigestBefore));
        }

        Volatile.Write(ref _last, last.Value);
        Volatile.Write(ref _writtenBytes, length);
    }

    /// <summary>Sets the end of the segment after a truncation. Writer only.</summary>
    public void TruncateTo(Lsn last, long length)
    {
        lock (_gate)
        {
            while (_seek.Count > 0 && _seek[^1].First > last)
                _seek.RemoveAt(_seek.Count - 1);
        }

        Volatile.Write(ref _last, last.Value);
        Volatile.Write(ref _writtenBytes, length);
    }

    /// <summary>The nearest known batch start at or before that record.</summary>
    public SeekEntry Seek(Lsn lsn)
    {
        lock (_gate)
        {
            int low = 0, high = _seek.Count - 1;
            while (low <= high)
            {
                var middle = (low + high) >>> 1;
                if (_seek[middle].First <= lsn)
                    low = middle + 1;
                else
                    high = middle - 1;
            }

            return high < 0 ? new SeekEntry(First, SegmentHeader.Bytes, header.DigestBefore) : _seek[high];
        }
    }

    public bool TryAcquire() => _references.TryAdd();

    public void Release()
    {
        if (!_references.RemoveIsLast() || File is null)
            return;
        if (Reclaimer is null)
            File.Dispose();
        else
            Reclaimer.Add(File, WrittenBytes);
    }
}
