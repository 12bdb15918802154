namespace Cluster.Storage.Integrity.Mending;

/// <summary>On the wire: append only.</summary>
internal enum RepairQueryKind : byte
{
    /// <summary>The records of the range that are in the log, verified or not.</summary>
    Records = 1,

    /// <summary>The key operations of the range that are in the log or in data files, verified or not.</summary>
    Operations = 2,

    /// <summary>The verified, committed values that lie in extents with records of the range.</summary>
    LiveValues = 3,
}

/// <summary>What a replica with a damaged range asks of another. Replicas have different files, so it names LSNs.</summary>
/// <param name="BytesMax">The answer ends with the extent by which it passes this size, and the rest of its last record.</param>
internal readonly record struct RepairQuery(RepairQueryKind Kind, Lsn First, Lsn Last, int BytesMax);

/// <param name="CommitBefore">With <paramref name="CommitAfter"/>: each live value was its key's value at some LSN between them.</param>
/// <param name="Copies">See docs/formats/peer-frame.md.</param>
internal sealed record RepairAnswer(RepairQuery Query, Lsn CommitBefore, Lsn CommitAfter, ReadOnlyMemory<byte> Copies);
