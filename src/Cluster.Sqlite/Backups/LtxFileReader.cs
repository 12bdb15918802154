using Cluster.Platform.Checksums;
using Cluster.Platform.Threading;
using Cluster.Sqlite.Backups;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>Fetches the header, the page index and single pages of a replica's file by ranged reads. Thread-safe.</summary>
/// <remarks>
/// Invariants (docs/design/sqlite-backups.md):
/// I1. A page is returned only if a checksum or the decryption covers it.
/// I2. The index has no checksum, so the stored pages must confirm it, also where it says that a page is absent.
/// </remarks>
public sealed class LtxFileReader : IDisposable
{
    private const int CacheBytes = 8 << 20;

    private readonly FileRanges _ranges;
    private readonly ReadCache _cache;
    private readonly IndexBlocks _index;
    private readonly bool _allowsUnchecked;
    private readonly Lock _verifying = new();
    private volatile VerifiedPages? _verified;

    /// <summary>Blocks.</summary>
    internal LtxFileReader(IReplicaStore store, LtxFileInfo file, ReadCache cache, bool allowsUnchecked, CancellationToken cancellation)
    {
        (File, _cache, _allowsUnchecked) = (file, cache, allowsUnchecked);
        _ranges = new FileRanges(store, file, cache, cancellation);
        try
        {
            Header = LtxHeader.Read(_ranges.Read(0, LtxHeader.Bytes, inSequence: false, cancellation));
            file.CheckName(Header);
            _index = new IndexBlocks(_ranges, Header, cache, cancellation);
            if (_ranges.IsSmall) Verify(cancellation);
        }
        catch
        {
            _ranges.Dispose();
            throw;
        }
    }

    public LtxFileInfo File { get; }

    public LtxHeader Header { get; }

    /// <summary>How many bytes have been read from the store.</summary>
    public long FetchedBytes => _ranges.FetchedBytes;

    /// <summary>Fetches the header. A file of up to 64 KiB is fetched and verified whole.</summary>
    /// <exception cref="LtxException">The file is damaged.</exception>
    public static Task<LtxFileReader> OpenAsync(IReplicaStore store, LtxFileInfo file, CancellationToken cancellation = default) =>
        WorkerPool.Shared.RunAsync(() => new LtxFileReader(store, file, new(CacheBytes), false, cancellation), cancellation);

    /// <summary>All entries, by page number. They are checked against each other, but not against the pages.</summary>
    public Task<IReadOnlyList<LtxPageLocation>> ReadIndexAsync(CancellationToken cancellation = default) =>
        WorkerPool.Shared.RunAsync<IReadOnlyList<LtxPageLocation>>(() => [.. _index.ReadAll(cancellation)], cancellation);

    /// <summary>Null if the file does not hold the page. The first page without a checksum of its own costs a read of the file.</summary>
    /// <exception cref="LtxException">The file is damaged.</exception>
    public Task<byte[]?> ReadPageAsync(uint number, CancellationToken cancellation = default) => WorkerPool.Shared.RunAsync(() =>
    {
        ArgumentOutOfRangeException.ThrowIfZero(number);
        var place = Find(number, cancellation);
        if (place.Entry.Number == number) return Read(place.Entry, cancellation);
        if (!IsConfirmed(place)) Confirm(place, cancellation);
        return null;
    }, cancellation);

    public void Dispose() => _ranges.Dispose();

    internal IndexPlace Find(uint number, CancellationToken cancellation) =>
        _verified is { } verified ? IndexPlace.In(verified.Entries, number, out _) : _index.Find(number, cancellation);

    internal byte[] Read(LtxPageLocation entry, CancellationToken cancellation)
    {
        var frame = _ranges.Read(entry.Offset, entry.Bytes, inSequence: true, cancellation);
        byte[] page = Decode(entry, frame);
        bool isChecked = LtxPageFrame.EncodingOf(frame) == LtxPageEncoding.Frame || _ranges.IsAuthenticated || _allowsUnchecked;
        if ((isChecked ? _verified : Verify(cancellation)) is not { } verified) return page; // I1
        return IndexPlace.In(verified.Entries, entry.Number, out int at).Entry == entry && verified.Crcs[at] == Crc32C.Compute(page)
            ? page
            : throw new LtxException(LtxProblem.FileChecksum, $"page {entry.Number} has changed since the file was verified");
    }

    internal bool IsConfirmed(IndexPlace gap) =>
        _ranges.IsSmall || _ranges.IsAuthenticated || gap.Equals(_cache.Find<object>(this, gap.Entry.Number));

    /// <summary>I2. Pages are stored in ascending order, so none is between two that are stored side by side.</summary>
    internal void Confirm(IndexPlace gap, CancellationToken cancellation)
    {
        var bytes = _ranges.Read(gap.Entry.Offset, gap.Entry.Bytes + sizeof(uint), inSequence: true, cancellation);
        if (gap.Entry.Number > 0) Decode(gap.Entry, bytes);
        if (LtxPageFrame.NumberOf(bytes[gap.Entry.Bytes..]) != gap.Next) throw LtxPageIndex.Mismatch();
        _cache.Put<object>(this, gap.Entry.Number, gap, 0);
    }

    private byte[] Decode(LtxPageLocation entry, ReadOnlySpan<byte> frame)
    {
        byte[] page = new byte[Header.PageSize];
        bool matches = LtxPageFrame.Read(frame, page) == entry.Bytes && LtxPageFrame.NumberOf(frame) == entry.Number;
        return matches ? page : throw LtxPageIndex.Mismatch();
    }

    private VerifiedPages Verify(CancellationToken cancellation)
    {
        lock (_verifying)
        {
            if (_verified is not null) return _verified;
            List<LtxPageLocation> entries = [];
            List<uint> crcs = [];
            using var decoder = new LtxDecoder(_ranges.ReadAll(cancellation));
            while (decoder.MoveNext())
            {
                entries.Add(new(decoder.PageNumber, decoder.Frame.Length, decoder.Offset - decoder.Frame.Length));
                crcs.Add(Crc32C.Compute(decoder.Page));
            }

            return _verified = new([.. entries], [.. crcs]);
        }
    }

    /// <summary>What a read of the whole file has found under a matching file checksum.</summary>
    private sealed record VerifiedPages(LtxPageLocation[] Entries, uint[] Crcs);
}
