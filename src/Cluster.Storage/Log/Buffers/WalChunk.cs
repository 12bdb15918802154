using System.Runtime.Intrinsics.X86;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Buffers;

/// <summary>
/// An exact in-memory image of part of a segment file: batch headers and records. The owner fills it, and the writer completes the headers
/// of the batches it takes. Any thread may read records below <see cref="Published"/>.
/// Invariants:
/// I1 Record bytes below Published never change. Header bytes may, so readers trust only the magic and skip the rest.
/// I2 Every seek entry points to the start of a record or batch header below Published.
/// I3 The memory is valid while the reference count is above zero. The buffer and each slice hold one reference.
/// </summary>
internal sealed unsafe class WalChunk
{
    /// <summary>The spacing of seek entries within a chunk.</summary>
    private const int SeekStepBytes = 4 << 10;

    private const int PrefetchBytes = 2 << 10;

    private readonly NativeBlock _block;
    private readonly ChunkSeekEntry[] _seek;
    private int _seekCount;
    private int _published;
    private bool _isEnded;
    private long _last;
    private ReferenceCount _references = new();

    /// <param name="segment">The segment whose file the chunk mirrors.</param>
    /// <param name="fileStart">Offset in that file of the chunk's first byte.</param>
    /// <param name="first">The LSN that the chunk's first record will have.</param>
    public WalChunk(NativeBlock block, Segment segment, long fileStart, Lsn first)
    {
        _block = block;
        Segment = segment;
        FileStart = fileStart;
        First = first;
        _last = first.Value - 1;
        _seek = new ChunkSeekEntry[(block.Capacity / SeekStepBytes) + 1];
    }

    /// <summary>Where a record begins, and the digest before it.</summary>
    internal readonly record struct ChunkSeekEntry(Lsn First, int Offset, ulong DigestBefore);

    public Segment Segment { get; }

    public long FileStart { get; }

    public Lsn First { get; }

    public int Capacity => _block.Capacity;

    /// <summary>The end of the used bytes, published or not. Owner only.</summary>
    public int Used { get; set; }

    /// <summary>The owner will add nothing more, so the buffer may evict the chunk even if it is the last. Any thread.</summary>
    public bool IsEnded { get => Volatile.Read(ref _isEnded); set => Volatile.Write(ref _isEnded, value); }

    /// <summary>The end of the records that are visible to readers. Any thread.</summary>
    public int Published => Volatile.Read(ref _published);

    /// <summary>The newest published record in the chunk; First - 1 if there is none. Any thread.</summary>
    public Lsn Last => new(Volatile.Read(ref _last));

    public byte* Address => _block.Address;

    public Span<byte> Span(int offset, int length) => new(_block.Address + offset, length);

    /// <summary>
    /// Keeps the next free bytes in the processor's cache, after that many were used. Otherwise the first lock after each append would wait
    /// for their memory. Owner only.
    /// </summary>
    public void PrefetchFree(int used)
    {
        for (var at = Math.Max(0, PrefetchBytes - used); Sse.IsSupported && at < PrefetchBytes; at += 64)
            Sse.Prefetch1(Address + Used + at);
    }

    /// <summary>Makes the complete record at [start, end) visible to readers. Owner only, in LSN order.</summary>
    public void Publish(Lsn lsn, int start, int end, ulong digestBefore)
    {
        if (_seekCount == 0 || start - _seek[_seekCount - 1].Offset >= SeekStepBytes)
        {
            _seek[_seekCount] = new ChunkSeekEntry(lsn, start, digestBefore);
            Volatile.Write(ref _seekCount, _seekCount + 1);
        }

        Volatile.Write(ref _last, lsn.Value);
        Volatile.Write(ref _published, end);
    }

    /// <summary>The nearest known record start at or before that record, which lies in this chunk.</summary>
    public ChunkSeekEntry Seek(Lsn lsn)
    {
        int low = 0, high = Volatile.Read(ref _seekCount) - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (_seek[middle].First <= lsn)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return _seek[high];
    }

    /// <summary>Only under the buffer's lock, or by a holder of a reference.</summary>
    public void AddReference() => _references.Add();

    public void Release()
    {
        if (_references.RemoveIsLast())
            _block.Return();
    }
}
