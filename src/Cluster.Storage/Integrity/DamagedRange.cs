using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Integrity;

/// <summary>An extent that has failed its checksum, until it is repaired or its file is gone. Any thread.</summary>
internal sealed class DamagedRange
{
    private readonly Lock _gate = new();
    private readonly List<long> _offsets = [];
    private readonly List<byte[]> _salvaged = [];
    private int _version;

    internal DamagedRange(CheckedFile file, Extent extent) => (File, Extent) = (file, extent);

    public int Bytes => Extent.Length;

    /// <summary>It is repaired, or the shard no longer has it.</summary>
    public bool IsOver => Extent.Damage != this;

    /// <summary>A client waits for it, so it is repaired first.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>Every live value in it can be read, from the disk or from a peer's copy in memory.</summary>
    public bool IsSalvaged { get; internal set; }

    /// <summary>No replica could supply its bytes. Once it is salvaged, a merge replaces its file.</summary>
    public bool IsGivenUp { get; internal set; }

    /// <summary>Describes the live values that could not be read at the last attempt.</summary>
    public string Loss { get; internal set; } = "";

    /// <summary>No replica was out of reach in the last attempt.</summary>
    public bool AllHaveAnswered { get; set; }

    /// <summary>The values that <see cref="Loss"/> describes, with their stored keys if known. Replaced, never changed.</summary>
    internal Dictionary<ValueLocation, byte[]?> Missing { get; set; } = [];

    internal CheckedFile File { get; }

    internal Extent Extent { get; }

    /// <summary>A write or sync of its repair has failed. What reads as intact may be only in the page cache.</summary>
    internal bool IsUnsynced { get; set; }

    /// <summary>It lies in a merged segment, and all replicas were asked in vain. So its unreadable records count as released.</summary>
    internal bool EndsLog { get; set; }

    /// <summary>The last records of a segment's range, as far as others have supplied them. Readers of the log get these.</summary>
    internal BorrowedRecords Rest { get => field ?? new(Extent.Last.Next, Extent.DigestAfter, []); set; }

    internal bool IsDispensable => IsGivenUp && IsSalvaged;

    /// <summary>Rises when a read that has failed should be tried again.</summary>
    internal int Version => Volatile.Read(ref _version);

    public override string ToString() =>
        $"{File.Path}, bytes {Extent.Start} to {Extent.End}" + (Extent.First.IsNone ? "" : $", LSN {Extent.First} to {Extent.Last}");

    internal void Advance() => Interlocked.Increment(ref _version);

    /// <summary>Take it before the read.</summary>
    internal DamageNotice Notice()
    {
        var version = Version;
        return new DamageNotice(IsGivenUp && !IsSalvaged ? null : this, version);
    }

    internal void Salvage(long offset, ReadOnlySpan<byte> operation)
    {
        lock (_gate)
        {
            var place = ~_offsets.BinarySearch(offset);
            if (place < 0)
                return;
            _offsets.Insert(place, offset);
            _salvaged.Insert(place, operation.ToArray());
        }
    }

    internal bool HasSalvaged(long offset)
    {
        lock (_gate)
            return _offsets.BinarySearch(offset) >= 0;
    }

    internal bool TryCopySalvaged(long offset, Span<byte> destination)
    {
        lock (_gate)
        {
            var place = _offsets.BinarySearch(offset);
            if (place < 0)
                place = ~place - 1;
            if (place < 0 || offset + destination.Length > _offsets[place] + _salvaged[place].Length)
                return false;
            _salvaged[place].AsSpan((int)(offset - _offsets[place]), destination.Length).CopyTo(destination);
            return true;
        }
    }
}

/// <summary>Records up to the end of a damaged extent, which its digest has proven (S31).</summary>
/// <param name="Batch">One batch of that segment, or empty.</param>
internal sealed record BorrowedRecords(Lsn First, ulong DigestBefore, byte[] Batch);

/// <summary>Tells a reader that has met damage whether to wait, and when to try again.</summary>
internal sealed class DamageNotice
{
    private readonly int _version;

    internal DamageNotice(DamagedRange? range, int version) => (Range, _version) = (range, version);

    /// <summary>What to wait for. Null if no repair is to be expected soon.</summary>
    public DamagedRange? Range { get; }

    public bool IsOutdated => Range?.Version != _version;
}
