using Cluster.Platform.Checksums;
using Cluster.Platform.Memory;

namespace Cluster.Storage.Log.Segments;

/// <summary>
/// Reads the batches of a segment in order. Validates checksum, segment id, contiguous LSNs, non-decreasing terms and the rolling digest.
/// Stops at the first invalid batch and sets <see cref="Damage"/>, which stays null if the file ends cleanly or only zeros follow.
/// </summary>
internal sealed class BatchScanner(IDataFile file, SegmentHeader segment) : IDisposable
{
    private const int WindowBytes = 1 << 20;

    /// <summary>The read-ahead distance.</summary>
    private const int PrefetchBytes = 8 << 20;

    private byte[] _window = LargeArrays.Rent(WindowFor(file.Length));
    private long _windowStart;
    private int _windowLength;

    /// <summary>A large batch waits for its memory.</summary>
    public bool TakesTurns { get; init; }

    /// <summary>Where the next batch begins; after the end, where the valid part ends.</summary>
    public long Offset { get; private set; } = SegmentHeader.Bytes;

    public Lsn NextLsn { get; private set; } = segment.First;

    public ulong Digest { get; private set; } = segment.DigestBefore;

    public Term Term { get; private set; } = segment.TermBefore;

    public long Timestamp { get; private set; }

    /// <summary>Why the scan stopped before the end of the file's content.</summary>
    public string? Damage { get; private set; }

    /// <summary>The batch is valid until the next call. False at the end.</summary>
    public bool TryNext(out BatchHeader header, out ReadOnlySpan<byte> batch)
    {
        batch = default;
        var start = Window(BatchHeader.Bytes);
        if (!BatchHeader.TryRead(start, out header))
        {
            Damage = start.Length == 0 || IsZeroToEnd() ? null : "invalid batch header";
            return false;
        }

        if (header.SegmentId != segment.SegmentId)
            return Stop("the batch belongs to another segment");
        if (header.First != NextLsn)
            return Stop($"the batch begins with unexpected LSN {header.First}");
        var bytes = Window(header.Length);
        if (bytes.Length < header.Length)
            return Stop("the batch extends beyond the end of the file");
        bytes = bytes[..header.Length];
        if (!BatchHeader.HasValidChecksum(bytes))
            return Stop("batch checksum mismatch");
        if (Check(header, bytes) is { } reason)
            return Stop(reason);
        Offset += header.Length;
        batch = bytes;
        return true;
    }

    /// <summary>Continues after an extent that is not read.</summary>
    public void Skip(Extent extent) => (Offset, NextLsn, Digest, Damage) = (extent.End, extent.Last.Next, extent.DigestAfter, null);

    public void Dispose()
    {
        LargeArrays.Return(_window);
        _window = [];
    }

    /// <summary>Avoids a large window for a short file.</summary>
    private static int WindowFor(long bytes) => (int)Math.Clamp(bytes, BatchHeader.Bytes, WindowBytes);

    private bool Stop(string reason)
    {
        Damage = reason;
        return false;
    }

    private string? Check(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        var lsn = NextLsn;
        var digest = Digest;
        var term = Term;
        var timestamp = Timestamp;
        var rest = batch[BatchHeader.Bytes..];
        for (var i = 0; i < header.Count; i++)
        {
            if (!RecordView.TryParse(rest, out var record))
                return "the batch contains a malformed record";
            if (record.Lsn != lsn)
                return $"a record has LSN {record.Lsn}, expected {lsn}";
            if (record.Term < term)
                return $"a record of term {record.Term} follows one of term {term}";
            digest = XxHash64.Compute(record.Bytes, digest);
            lsn = lsn.Next;
            term = record.Term;
            timestamp = record.Timestamp;
            rest = rest[record.Length..];
        }

        if (rest.Length > 0)
            return "the batch has trailing bytes after its last record";
        if (digest != header.Digest)
            return "rolling digest mismatch";
        NextLsn = lsn;
        Digest = digest;
        Term = term;
        Timestamp = timestamp;
        return null;
    }

    /// <summary>The bytes from <see cref="Offset"/> on, at least that many unless the file ends.</summary>
    private ReadOnlySpan<byte> Window(int needed)
    {
        var skip = Offset - _windowStart;
        if (skip >= 0 && skip + needed <= _windowLength)
            return _window.AsSpan((int)skip, _windowLength - (int)skip);

        // A corrupt length must not cause an allocation larger than the file.
        var available = Math.Max(0, file.Length - Offset);
        needed = (int)Math.Min(needed, available);
        if (needed > _window.Length)
        {
            // If there is no memory, the disposal must not return the old window again.
            Dispose();
            _window = TakesTurns ? LargeArrays.RentInTurn(needed) : LargeArrays.Rent(needed);
        }

        _windowStart = Offset;
        _windowLength = file.Read(Offset, _window);
        file.Prefetch(_windowStart + _windowLength, PrefetchBytes);
        return _window.AsSpan(0, _windowLength);
    }

    private bool IsZeroToEnd()
    {
        var buffer = LargeArrays.Rent(WindowFor(file.Length - Offset));
        try
        {
            for (var offset = Offset; ;)
            {
                var count = file.Read(offset, buffer);
                if (count == 0)
                    return true;
                if (buffer.AsSpan(0, count).ContainsAnyExcept((byte)0))
                    return false;
                offset += count;
            }
        }
        finally
        {
            LargeArrays.Return(buffer);
        }
    }
}
