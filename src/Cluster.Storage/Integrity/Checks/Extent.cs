namespace Cluster.Storage.Integrity.Checks;

internal enum ExtentKind : byte
{
    /// <summary>The header or footer of a file.</summary>
    Frame,

    /// <summary>Consecutive batches of a segment.</summary>
    Batches,

    /// <summary>A section of a data file.</summary>
    Section,
}

/// <summary>A range of a file that the checksums on disk verify as a whole. It is the unit of repair.</summary>
internal sealed class Extent(ExtentKind kind, long start, int length)
{
    public volatile int Length = length;

    /// <summary>Null until this process has written or verified the bytes.</summary>
    public volatile BlockSums? Sums;

    public volatile DamagedRange? Damage;

    public ExtentKind Kind => kind;

    public long Start => start;

    public long End => start + Length;

    public Lsn First { get; init; }

    public Lsn Last { get; set; }

    /// <summary>Nothing in it was written before this LSN. A salvaged value has a later LSN than its true one.</summary>
    public Lsn Earliest { get; set; }

    public ulong DigestBefore { get; init; }

    public ulong DigestAfter { get; set; }

    /// <summary>The bytes of a frame, or the header of a section. Empty if they are not known.</summary>
    public byte[] Head { get; init; } = [];

    /// <summary>Where its batches begin, which no other replica knows. Null until the bytes have been written or verified.</summary>
    public List<int>? BatchStarts { get; set; }

    public static Extent OfFrame(long start, ReadOnlySpan<byte> bytes) =>
        new(ExtentKind.Frame, start, bytes.Length) { Head = bytes.ToArray() };

    public bool Overlaps(Lsn first, Lsn last) => kind != ExtentKind.Frame && Earliest <= last && Last >= first;
}
