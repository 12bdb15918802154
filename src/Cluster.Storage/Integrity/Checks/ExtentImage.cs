using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Integrity.Checks;

/// <summary>The bytes of an extent, and which of them a checksum vouches for.</summary>
internal sealed class ExtentImage
{
    /// <summary>The valid batches, or the valid index and values, in order.</summary>
    private readonly List<int> _starts = [], _ends = [];

    private readonly BlockSums? _sums;
    private int _operations;

    public ExtentImage(Extent extent, ulong segmentId, ReadOnlyMemory<byte> bytes)
    {
        (Extent, Bytes, _sums) = (extent, bytes, extent.Sums);
        IsIntact = extent.Kind switch
        {
            ExtentKind.Batches => FindBatches(bytes.Span, segmentId),
            ExtentKind.Section => FindParts(bytes.Span),
            _ => bytes.Span.SequenceEqual(extent.Head),
        };
    }

    public Extent Extent { get; }

    public ReadOnlyMemory<byte> Bytes { get; }

    public bool IsIntact { get; }

    /// <summary>The number of key operations in a valid batch. Any other record counts as one.</summary>
    public static int OperationsOf(ReadOnlySpan<byte> batch)
    {
        var count = 0;
        for (var records = batch[BatchHeader.Bytes..]; RecordView.TryParse(records, out var record); records = records[record.Length..])
        {
            var (before, rest) = (count, 0);
            for (; record.Kind == RecordKind.Keys && KeyOperationView.TryParse(record.Payload[rest..], out var operation); count++)
                rest += operation.Length;
            count = Math.Max(count, before + 1);
        }

        return count;
    }

    public static bool HasValidIndex(ReadOnlySpan<byte> bytes, out DataSection section) =>
        DataSection.TryRead(bytes, out section) && section.Length == bytes.Length
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]) == Crc32C.Compute(bytes[8..section.ValuesStart]);

    public bool Trusts(int at, int length)
    {
        var part = _starts.BinarySearch(at);
        if (part < 0)
            part = ~part - 1;
        if (IsIntact || (part >= 0 && at + length <= _ends[part]))
            return true;
        return _sums?.Around(at, length) is { } blocks && blocks.To >= at + length && blocks.To <= Bytes.Length
            && _sums.Match(blocks, Bytes.Span[blocks.From..blocks.To]);
    }

    /// <summary>Gives the extent the checksums of these bytes, which are intact.</summary>
    public void Adopt()
    {
        var sums = new BlockSums(Bytes.Length / Math.Max(1, _operations), Bytes.Length);
        sums.Append(Bytes.Span);
        Extent.BatchStarts = Extent.Kind == ExtentKind.Batches ? [.. _starts] : null;
        Extent.Sums = sums;
    }

    /// <summary>
    /// A disk can write a valid batch to the wrong place. So one counts only if its neighbours link it to the start or end of the extent.
    /// </summary>
    private bool FindBatches(ReadOnlySpan<byte> bytes, ulong segmentId)
    {
        var (next, linked) = (Extent.First, int.MaxValue);
        for (var at = 0; at < bytes.Length;)
        {
            var isValid = BatchHeader.TryRead(bytes[at..], out var header) && header.SegmentId == segmentId
                && header.Length <= bytes.Length - at && BatchHeader.HasValidChecksum(bytes.Slice(at, header.Length));
            if (!isValid || header.First != next)
                Break();
            if (isValid)
            {
                _operations += OperationsOf(bytes.Slice(at, header.Length));
                Add(at, at += header.Length);
                next = header.Last.Next;
                continue;
            }

            var distance = bytes[++at..].IndexOf("CLB1"u8);
            at = distance < 0 ? bytes.Length : at + distance;
        }

        if (next != Extent.Last.Next)
            Break();
        return linked == int.MaxValue;

        void Break()
        {
            linked = Math.Min(linked, _starts.Count);
            _starts.RemoveRange(linked, _starts.Count - linked);
            _ends.RemoveRange(linked, _ends.Count - linked);
        }
    }

    private bool FindParts(ReadOnlySpan<byte> bytes)
    {
        if (bytes.StartsWith(Extent.Head) && HasValidIndex(bytes, out var section))
            Add(0, section.ValuesStart);
        else if (!DataSection.TryRead(Extent.Head, out section))
            return false;
        if (Crc32C.Compute(bytes[section.ValuesStart..]) == section.ValueChecksum)
            Add(section.ValuesStart, bytes.Length);
        _operations = section.Entries;
        return _starts.Count == 2;
    }

    private void Add(int start, int end)
    {
        _starts.Add(start);
        _ends.Add(end);
    }
}
