using Cluster.ObjectStores;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Backups;

/// <summary>The bytes of one file of a replica. A scan in either direction is fetched in growing ranges. Blocks; thread-safe.</summary>
internal sealed class FileRanges : IDisposable
{
    /// <summary>A file up to this size is fetched whole, which takes about as long as any request.</summary>
    private const int SmallBytesMax = 64 << 10;
    private const int RangeBytesMax = 1 << 20;

    /// <summary>This many ranges are kept, because a query alternates between tables and indexes.</summary>
    private const int ScansMax = 4;

    private readonly Func<CancellationToken, IReplicaFile> _open;
    private readonly ReadCache _cache;

    /// <summary>Null for a small file. A history can have more of those than a process has descriptors.</summary>
    private readonly IReplicaFile? _file;
    private Fetched? _held;
    private long _smallBytes;
    private uint _scans;

    public FileRanges(IReplicaStore store, LtxFileInfo info, ReadCache cache, CancellationToken cancellation)
    {
        _cache = cache;
        _open = token => Task.Run(() => store.OpenForRangesAsync(info, token), token).GetAwaiter().GetResult();
        var file = _open(cancellation);
        (Length, IsAuthenticated) = (file.Length, file is EncryptedReplicaFile);
        if (!IsSmall)
        {
            _file = file;
            return;
        }

        // Level 0 expires within minutes. What is held of it stays readable.
        var whole = FetchSmall(file, cancellation);
        if (info.Level == 0 && cache.TryReserve(Length)) _held = whole;
        else cache.Put(this, 0, whole, Length);
    }

    public long Length { get; }

    public bool IsSmall => Length <= SmallBytesMax;

    /// <summary>Decryption proves every byte that is read.</summary>
    public bool IsAuthenticated { get; }

    public long FetchedBytes => _file?.FetchedBytes ?? Volatile.Read(ref _smallBytes);

    /// <param name="inSequence">False for a read that is no part of a scan, so that nothing is read ahead.</param>
    public ReadOnlySpan<byte> Read(long offset, int count, bool inSequence, CancellationToken cancellation)
    {
        if (offset < 0 || offset > Length - count) throw LtxException.Truncated("content");
        var range = IsSmall
            ? _held ?? _cache.Find<Fetched>(this, 0) ?? _cache.Put(this, 0, FetchSmall(_open(cancellation), cancellation), Length)
            : RangeWith(offset, offset + count, inSequence, cancellation);
        return range.Bytes.AsSpan((int)(offset - range.Offset), count);
    }

    public Stream ReadAll(CancellationToken cancellation) => new Sequence(this, cancellation);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _held, null) is not null) _cache.Release(Length);
        _file?.Dispose();
    }

    private static Fetched Fetch(IReplicaFile file, long offset, long count, CancellationToken cancellation)
    {
        var range = new Fetched(offset, new byte[count]);
        file.Read(offset, range.Bytes, cancellation);
        return range;
    }

    private Fetched RangeWith(long start, long end, bool inSequence, CancellationToken cancellation)
    {
        (long Slot, Fetched Range)? scan = null;
        for (int slot = 0; slot < ScansMax; slot++)
        {
            if (_cache.Find<Fetched>(this, slot) is not { } known) continue;
            if (start >= known.Offset && end <= known.End) return known;
            if (inSequence && known.IsNear(start) && !(scan?.Range.Bytes.Length > known.Bytes.Length)) scan = (slot, known);
        }

        if (scan is (_, var last))
        {
            long count = Math.Max(end - start, Math.Min(2L * last.Bytes.Length, Math.Min(RangeBytesMax, _cache.BytesMax / 8)));
            (start, end) = start < last.Offset ? (Math.Max(0, end - count), end) : (start, start + count);
        }

        // Decryption fetches whole chunks in any case.
        int unit = IsAuthenticated ? AgePayload.ChunkBytes : 1;
        (start, end) = (start / unit * unit, Math.Min(Length, (end + unit - 1) / unit * unit));
        var range = Fetch(_file!, start, end - start, cancellation);
        return _cache.Put(this, scan?.Slot ?? Interlocked.Increment(ref _scans) % ScansMax, range, end - start);
    }

    private Fetched FetchSmall(IReplicaFile file, CancellationToken cancellation)
    {
        using (file)
        {
            var whole = Fetch(file, 0, Length, cancellation);
            Interlocked.Add(ref _smallBytes, file.FetchedBytes);
            return whole;
        }
    }

    private sealed record Fetched(long Offset, byte[] Bytes)
    {
        public long End => Offset + Bytes.Length;

        /// <summary>A scan skips the pages of other tables.</summary>
        public bool IsNear(long offset) => offset >= Offset - (2 * SmallBytesMax) && offset <= End + SmallBytesMax;
    }

    private sealed class Sequence(FileRanges file, CancellationToken cancellation) : ForwardStream
    {
        private long _offset;

        public override bool CanRead => true;

        public override int Read(Span<byte> buffer)
        {
            int count = (int)Math.Min(buffer.Length, file.Length - _offset);
            file.Read(_offset, count, inSequence: true, cancellation).CopyTo(buffer);
            _offset += count;
            return count;
        }
    }
}
