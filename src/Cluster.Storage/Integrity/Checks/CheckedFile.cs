using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Cluster.Platform.Memory;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Storage.Integrity.Checks;

/// <summary>
/// Verified reads of any range of a segment or data file (docs/design/damage.md). Does not own the file. Any thread.
/// Invariants:
/// I1 A read returns only bytes that a checksum vouches for: one on disk, or a block checksum made from verified bytes.
/// I2 Damage is judged and mended, and the file is truncated, under one lock. So a read beside such a change reports no damage, and a
///   repair never writes into a range or name that a truncation has given up.
/// </summary>
/// <param name="number">The file's number in a value's location.</param>
/// <param name="segmentId">0 for a data file.</param>
internal sealed class CheckedFile(uint number, ulong segmentId, ExtentTable extents, DamageList damage)
{
    /// <summary>Batches share an extent up to this size.</summary>
    public const int ExtentBytes = 256 << 10;

    /// <summary>About one byte of memory holds the extents and block checksums of this many bytes.</summary>
    public const int BytesPerMemoryByte = 256;

    private const int StackBytesMax = 4 * BlockSums.BlockBytesMax;

    /// <summary>Copying up to this many bytes costs less than two more reads for the blocks at their ends.</summary>
    private const int CopiedBytesMax = 64 << 10;

    private const int PageBytes = 4096;

    private readonly Lock _gate = new();
    private volatile bool _isRetired;
    private volatile bool _wasMended;
    private bool _isTruncating;
    private StorageFailedException? _syncFailure;

    public uint Number => number;

    public ulong SegmentId => segmentId;

    public ExtentTable Extents => extents;

    /// <summary>Set before the first extent is added.</summary>
    public IDataFile? File { get; set; }

    public string Path { get; set; } = "";

    /// <summary>Asked for an extent that is damaged at its first read. Blocks.</summary>
    public Func<Extent, BlockSums?>? StoredSums { get; init; }

    /// <summary>The shard no longer has this file. Those who hold it can still read it, but nothing repairs it.</summary>
    public bool IsRetired => _isRetired;

    public bool IsDamaged => damage.Ranges.Any(range => range.File == this);

    /// <summary>Never waits for the disk. False says nothing about the file: fall back to <see cref="TryRead"/>.</summary>
    public bool TryReadCached(long offset, Span<byte> destination) =>
        extents.At(offset) is { } extent && TryReadBlocks(extent, (int)(offset - extent.Start), destination, mayBlock: false);

    /// <summary>Announces what <see cref="TryRead"/> will need. The first read of an extent needs all of it.</summary>
    public void Prefetch(long offset, int length)
    {
        if (extents.At(offset) is not { } extent)
            return;
        try
        {
            if (extent.Sums is null)
                File!.Prefetch(extent.Start, extent.Length);
            else
                File!.Prefetch(offset, length);
        }
        catch (Exception error) when (error is StorageException or IOException)
        {
            // The file could not be opened again. The read itself reports that, if it ever comes.
        }
    }

    /// <summary>Returns false beyond the file's end. Reports damage and throws a <see cref="StorageException"/>.</summary>
    public bool TryRead(long offset, Span<byte> destination)
    {
        while (!destination.IsEmpty)
        {
            if (extents.At(offset) is not { } extent)
                return false;
            var at = (int)(offset - extent.Start);
            var part = destination[..Math.Clamp(extent.Length - at, 0, destination.Length)];
            if (!TryReadBlocks(extent, at, part, mayBlock: true) && !TryReadExtent(extent, at, part))
                return false;
            offset += part.Length;
            destination = destination[part.Length..];
        }

        return true;
    }

    /// <summary>Reads the whole extent and reports any damage. Returns whether it is intact.</summary>
    public bool Verify(Extent extent)
    {
        var buffer = LargeArrays.Rent(Math.Min(extent.Length, ExtentBytes));
        var (at, length) = (0, extent.Length);
        while (at < length && TryReadBlocks(extent, at, buffer.AsSpan(0, Math.Min(buffer.Length, length - at)), mayBlock: true))
            at += buffer.Length;
        LargeArrays.Return(buffer);
        if (at < length)
            TryReadExtent(extent, 0, []);
        return extent.Damage is null;
    }

    /// <summary>For a reader with checks of its own that have failed there. Returns whether that is damage, which is then listed.</summary>
    public bool Suspect(long offset) => extents.At(offset) is { } extent && !Verify(extent);

    /// <summary>The extent as it is on disk, with zeros for what cannot be read. Reports any damage.</summary>
    public ExtentImage Load(Extent extent)
    {
        lock (_gate)
        {
            extents.Close(extent);
            return Judge(extent, new byte[extent.Length], out _);
        }
    }

    /// <summary>
    /// Writes the pages in which the extent differs from <paramref name="bytes"/>, syncs them and reads them back. A crash in between
    /// leaves each page old or new, so the damage does not spread.
    /// </summary>
    public void Mend(IFileLayer files, DamagedRange range, ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            var extent = range.Extent;
            if (_isRetired || _isTruncating || extent.Damage != range)
                return;
            _wasMended = true;
            var note = UnsyncedRepair.Note(files, Path, extent.Start, bytes.Length);
            // A descriptor of its own: a sync on the writer's could take an error that the writer must see.
            using (var target = files.Open(Path, FileOpening.Write))
            {
                List<(long Offset, byte[] Bytes)> replaced = [];
                Span<byte> stored = stackalloc byte[PageBytes];
                (var writesAll, range.IsUnsynced) = (range.IsUnsynced, true);
                for (int at = 0, count; at < bytes.Length; at += count)
                {
                    count = RestOfPage(extent.Start + at, bytes.Length - at);
                    if (!TryFill(extent.Start + at, stored[..count], out _) || !bytes[at..].StartsWith(stored[..count]))
                        replaced.Add((extent.Start + at, stored[..count].ToArray()));
                    else if (!writesAll)
                        continue;
                    target.Write(extent.Start + at, bytes.Slice(at, count));
                }

                SyncOrUndo(target, replaced);
                range.IsUnsynced = false;
            }

            TryReadExtent(extent, 0, []);
            files.Delete(note);
        }
    }

    /// <summary>
    /// For the writer, after its own sync. A repair's failed sync may have lost the writer's pages too, and not every system reports that
    /// on each descriptor. Waits for a repair in progress.
    /// </summary>
    public void ThrowIfSyncFailed()
    {
        if (!_wasMended)
            return;
        lock (_gate)
        {
            if (_syncFailure is { } failure)
                ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>Runs a truncation of the file, which may throw and be repeated.</summary>
    public void Truncate(long length, Lsn last, ulong digest, Action truncate)
    {
        lock (_gate)
        {
            _isTruncating = true;
            truncate();
            extents.TruncateTo(length, last, digest);
            damage.Withdraw(this, from: length - 1);
            _isTruncating = false;
        }
    }

    /// <summary>Waits for a repair in progress, because another file may soon have this one's name.</summary>
    public void Retire()
    {
        lock (_gate)
            _isRetired = true;
        damage.Withdraw(this, from: 0);
    }

    /// <summary>After a failed sync the repair may be only in the page cache, and hide the damage from the next process.</summary>
    private void SyncOrUndo(IDataFile target, List<(long Offset, byte[] Bytes)> replaced)
    {
        try
        {
            target.Sync();
        }
        catch (StorageFailedException failure)
        {
            _syncFailure = failure;
            foreach (var (offset, bytes) in replaced)
                target.Write(offset, bytes);
            throw;
        }
    }

    private static int RestOfPage(long offset, int most) => Math.Min(most, PageBytes - (int)(offset % PageBytes));

    [SkipLocalsInit]
    private bool TryReadBlocks(Extent extent, int at, Span<byte> destination, bool mayBlock)
    {
        if (extent.Sums is not { } sums)
            return false;
        if (destination.IsEmpty)
            return true;
        var blocks = sums.Around(at, destination.Length);
        var length = blocks.To - blocks.From;
        if (blocks.To < at + destination.Length)
            return false;
        if (length > destination.Length && length > CopiedBytesMax)
        {
            // The whole blocks in the middle need no copy.
            var (from, to) = (-at & (sums.BlockBytes - 1), ((at + destination.Length) & -sums.BlockBytes) - at);
            return TryReadBlocks(extent, at + from, destination[from..to], mayBlock)
                && TryReadBlocks(extent, at, destination[..from], mayBlock) && TryReadBlocks(extent, at + to, destination[to..], mayBlock);
        }

        var (isCopied, offset) = (length != destination.Length, extent.Start + blocks.From);
        var rented = isCopied && length > StackBytesMax ? ArrayPool<byte>.Shared.Rent(length) : null;
        var bytes = !isCopied ? destination : rented is null ? stackalloc byte[length] : rented.AsSpan(0, length);
        var isRead = (mayBlock ? TryFill(offset, bytes, out _) : File!.TryReadCached(offset, bytes)) && sums.Match(blocks, bytes);
        if (isRead && isCopied)
            bytes.Slice(at - blocks.From, destination.Length).CopyTo(destination);
        if (rented is not null)
            ArrayPool<byte>.Shared.Return(rented);
        return isRead;
    }

    private bool TryReadExtent(Extent extent, int at, Span<byte> destination)
    {
        lock (_gate)
        {
            extents.Close(extent);
            if (extent.Length == 0 || at + destination.Length > extent.Length)
                return false;
            var notice = extent.Damage?.Notice();
            if (!destination.IsEmpty && extent.Damage?.TryCopySalvaged(extent.Start + at, destination) == true)
                return true;
            var pooled = LargeArrays.Rent(extent.Length);
            try
            {
                var image = Judge(extent, pooled.AsMemory(0, extent.Length), out var failure);
                if (!destination.IsEmpty && !image.Trusts(at, destination.Length))
                {
                    failure ??= new WalCorruptException(Path, extent.Start + at, extent.First, "checksum mismatch");
                    failure.Notice = notice ?? new DamageNotice(extent.Damage, version: 0);
                    throw failure;
                }

                image.Bytes.Span.Slice(at, destination.Length).CopyTo(destination);
                return true;
            }
            finally
            {
                LargeArrays.Return(pooled);
            }
        }
    }

    private ExtentImage Judge(Extent extent, Memory<byte> bytes, out StorageException? failure)
    {
        var isWhole = TryFill(extent.Start, bytes.Span, out failure);
        if (failure is not null && !(isWhole = TryFill(extent.Start, bytes.Span, out _)))
            new ZeroFilledFile(File!).Read(extent.Start, bytes.Span);
        var image = new ExtentImage(extent, segmentId, bytes);
        if (!image.IsIntact && extent is { Sums: null, Damage: null } && (extent.Sums = StoredSums?.Invoke(extent)) is not null)
            image = new ExtentImage(extent, segmentId, bytes);
        if (image.IsIntact && isWhole)
        {
            image.Adopt();
            if (extent.Damage is { IsUnsynced: false } mended)
                damage.Remove(mended);
        }
        else if (extent.Damage is null && extent.Length > 0 && !_isRetired && !_isTruncating)
        {
            damage.Add(extent.Damage = new DamagedRange(this, extent));
        }

        return image;
    }

    /// <summary>Fills what cannot be read with zeros. A disk reports a bad sector as an I/O error, so that counts as damage.</summary>
    private bool TryFill(long offset, Span<byte> bytes, out StorageException? failure)
    {
        (var count, failure) = (0, null);
        try
        {
            count = File!.Read(offset, bytes);
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Io)
        {
            failure = error;
        }

        bytes[count..].Clear();
        return count == bytes.Length;
    }
}
