using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Platform.Files;

namespace Cluster.Buckets.Pages;

/// <summary>
/// The write-ahead log of a bucket (docs/formats/bucket.md). One caller at a time, except for reads of <see cref="Data"/>.
/// Invariants:
///   I1 a transaction counts only if its commit frame has the current salt and the digest of all page frames since the last reset;
///   I2 only uncommitted frames are overwritten, until a new salt is durable;
///   I3 the header never claims more than was synced, so a log that ends earlier is damaged, not torn.
/// </summary>
internal sealed class BucketWal(IDataFile file) : IDisposable
{
    private const uint Magic = 0x4C574243; // "CBWL"
    private const int SpareHeaderOffset = 512;
    private const int FirstFrameOffset = 1024;
    private const int FrameSize = SealedBlock.Size + Page.Size;
    private const int FramesPerWrite = 32;
    private const int CommitMark = -1;

    private readonly List<uint> _checksums = [];
    private byte[]? _buffer;
    private Header _header;
    private long _end = FirstFrameOffset;
    private uint _digest;

    public IDataFile Data => file;

    /// <summary>The state of the main file when the log began.</summary>
    public CommitId Base => _header.Base;

    public long CommittedBytes => _end - FirstFrameOffset;

    /// <summary>The offsets of the pages that the open transaction has written.</summary>
    public Dictionary<int, long> Uncommitted { get; private set; } = [];

    /// <summary>Collects the offsets of the committed pages. Returns the last committed state, or null without one.</summary>
    public BucketState? Recover(Dictionary<int, long> committed)
    {
        _header = SealedBlock.Read<Header>(file, 0) ?? SealedBlock.Read<Header>(file, SpareHeaderOffset) ?? default;
        if (Math.Max(file.Length, _header.SyncedEnd) <= FirstFrameOffset) return null;
        if (_header is not { Magic: Magic, Version: BucketFile.Version })
            throw BucketException.Corrupt($"{file.Path} is not a bucket's WAL of version {BucketFile.Version}, or its header is damaged");
        BucketState? state = null;
        var page = Page.Uninitialized();
        long at = _end;
        while (SealedBlock.Read<Frame>(file, at) is { } frame && frame.Salt == _header.Salt)
        {
            at += SealedBlock.Size;
            if (frame.Page == CommitMark)
            {
                if (frame.Checksum != Digest()) break;
                foreach (var (id, offset) in EndTransaction()) committed[id] = offset;
                state = frame.State;
                continue;
            }

            if (file.Read(at, page.Bytes) != Page.Size || !page.IsIntact(frame.Page) || page.Checksum != frame.Checksum) break;
            Uncommitted[frame.Page] = at;
            _checksums.Add(page.Checksum);
            at += Page.Size;
        }

        Rollback();
        return _end >= _header.SyncedEnd ? state : throw BucketException.Corrupt($"{file.Path} is damaged near offset {at}"); // I3
    }

    /// <summary>Empties the log. The main file must be durable at <paramref name="start"/>.</summary>
    public void Reset(CommitId start, long keepBytes)
    {
        _header = new Header(Magic, BucketFile.Version, Page.Size, Random.Shared.NextInt64(), start, FirstFrameOffset);
        SealedBlock.Write(file, 0, _header);
        SealedBlock.Write(file, SpareHeaderOffset, _header);
        file.Sync();
        (_end, _digest) = (FirstFrameOffset, 0);
        if (file.Length > FirstFrameOffset + keepBytes) file.Truncate(FirstFrameOffset + keepBytes);
    }

    /// <summary>Writes sealed pages, and a commit frame if a state is given. After a failure the caller must roll back.</summary>
    public void Write(IEnumerable<Page> pages, BucketState? commit)
    {
        _buffer ??= new byte[FramesPerWrite * FrameSize];
        long at = _end + (long)_checksums.Count * FrameSize;
        int filled = 0;
        foreach (var page in pages)
        {
            var frame = _buffer.AsSpan(filled, FrameSize);
            SealedBlock.Write(frame, new Frame(_header.Salt, page.Id, page.Checksum, default));
            page.Bytes.CopyTo(frame[SealedBlock.Size..]);
            if (Uncommitted.TryGetValue(page.Id, out long offset))
            {
                _checksums[(int)((offset - _end) / FrameSize)] = page.Checksum;
                file.Write(offset - SealedBlock.Size, frame);
                continue;
            }

            Uncommitted[page.Id] = at + filled + SealedBlock.Size;
            _checksums.Add(page.Checksum);
            if ((filled += FrameSize) < _buffer.Length) continue;
            file.Write(at, _buffer);
            (at, filled) = (at + filled, 0);
        }

        if (commit is { } state)
        {
            SealedBlock.Write(_buffer.AsSpan(filled), new Frame(_header.Salt, CommitMark, Digest(), state));
            filled += SealedBlock.Size;
        }

        if (filled > 0) file.Write(at, _buffer.AsSpan(0, filled));
    }

    /// <summary>Moves past the commit frame and returns the offsets of the transaction's pages.</summary>
    public Dictionary<int, long> EndTransaction()
    {
        var written = Uncommitted;
        (_end, _digest) = (_end + (long)_checksums.Count * FrameSize + SealedBlock.Size, Digest());
        Rollback();
        return written;
    }

    public void Rollback()
    {
        if (Uncommitted.Count > 0) Uncommitted = [];
        _checksums.Clear();
    }

    public void Sync()
    {
        if (_header.SyncedEnd == _end) return;
        file.Sync();
        _header = _header with { SyncedEnd = _end };
        SealedBlock.Write(file, 0, _header);
    }

    public void Dispose() => file.Dispose();

    private uint Digest()
    {
        uint digest = _digest;
        foreach (uint checksum in _checksums) digest = BitOperations.Crc32C(digest, checksum);
        return digest;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(uint Magic, ushort Version, ushort PageSize, long Salt, CommitId Base, long SyncedEnd);

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Frame(long Salt, int Page, uint Checksum, BucketState State);
}
