using Cluster.Storage.Keys.DataFiles;

namespace Cluster.Storage.Integrity.Checks;

/// <summary>The extents of a file, back to back from offset 0. The file's writer changes the table; any thread searches it.</summary>
internal sealed class ExtentTable
{
    private readonly Lock _gate = new();
    private (long Start, Extent Extent)[] _items = new (long, Extent)[4];
    private int _count;

    /// <summary>The last extent while it takes more batches.</summary>
    private Extent? _growing;

    public IEnumerable<Extent> All
    {
        get
        {
            for (var i = 0; i < Volatile.Read(ref _count); i++)
                yield return Volatile.Read(ref _items)[i].Extent;
        }
    }

    public Extent? At(long offset)
    {
        var count = Volatile.Read(ref _count);
        if (count == 0)
            return null;
        var (items, low) = (Volatile.Read(ref _items), 0);
        // Without a branch on the comparison, which no processor could predict.
        for (var half = count / 2; half > 0; count -= half, half = count / 2)
            low += half & ~(int)((offset - items[low + half].Start) >> 63);
        return offset < items[low].Extent.End ? items[low].Extent : null;
    }

    public void Add(Extent extent)
    {
        var items = _items;
        extent.Earliest = extent.Kind != ExtentKind.Section ? extent.First : Lsn.Min(extent.First, items[_count - 1].Extent switch
        {
            { Kind: ExtentKind.Frame, Head: var head } when DataFileHeader.TryRead(head, out var header) => header.First - 1,
            var before => before.Last < extent.First ? before.Last : before.First < extent.First ? before.First : before.Earliest,
        });
        if (_count == items.Length)
            Array.Resize(ref items, 2 * _count);
        items[_count] = (extent.Start, extent);
        _growing = null;
        Volatile.Write(ref _items, items);
        Volatile.Write(ref _count, _count + 1);
    }

    /// <summary>Adds a valid batch that is now in the file.</summary>
    public void AddBatch(long offset, ReadOnlySpan<byte> batch, ulong digestBefore)
    {
        BatchHeader.TryRead(batch, out var header);
        lock (_gate)
        {
            if (_growing is not { } extent || extent.Length + batch.Length > CheckedFile.ExtentBytes)
            {
                var operationBytes = batch.Length / Math.Max(1, ExtentImage.OperationsOf(batch));
                Add(extent = new Extent(ExtentKind.Batches, offset, 0)
                {
                    First = header.First,
                    DigestBefore = digestBefore,
                    Sums = new BlockSums(operationBytes, Math.Max(batch.Length, CheckedFile.ExtentBytes)),
                    BatchStarts = new List<int>(Math.Min(64, 1 + (CheckedFile.ExtentBytes / batch.Length))),
                });
                _growing = extent;
            }

            extent.BatchStarts!.Add(extent.Length);
            extent.Sums!.Append(batch);
            (extent.Last, extent.DigestAfter) = (header.Last, header.Digest);
            extent.Length += batch.Length;
        }
    }

    /// <summary>From now on the extent takes no more batches. Any thread.</summary>
    public void Close(Extent extent)
    {
        lock (_gate)
        {
            if (_growing == extent)
                _growing = null;
        }
    }

    /// <summary>The file ends at <paramref name="length"/> for good, and its last batch may have a new header.</summary>
    public void TruncateTo(long length, Lsn last, ulong digest)
    {
        while (_items[_count - 1].Start >= length)
        {
            Volatile.Write(ref _count, _count - 1);
            _items[_count].Extent.Length = 0;
        }

        var extent = _items[_count - 1].Extent;
        if (extent.End == length)
            return;
        (extent.Sums, extent.Length, extent.Last, extent.DigestAfter) = (null, (int)(length - extent.Start), last, digest);
        extent.BatchStarts = extent.BatchStarts?.FindAll(start => start < extent.Length);
    }
}
