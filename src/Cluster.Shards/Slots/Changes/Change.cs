namespace Cluster.Actors.Slots.Changes;

public enum ChangeKind : byte
{
    Put = 0,
    Delete = 1,

    /// <summary>All of the database's keys in this shard are gone. No key.</summary>
    Flush = 2,

    /// <summary>Two databases have exchanged their keys. No key. Only a reader of all databases gets it.</summary>
    Swap = 3,
}

/// <summary>
/// One committed change of one key. The changes of a record are atomic: a consumer may acknowledge the LSN after handling the one with
/// <see cref="EndsRecord"/>.
/// </summary>
/// <param name="Lsn">The record's LSN.</param>
/// <param name="Time">The leader's hybrid clock at the append, µs.</param>
/// <param name="Key">Like the value, valid until the next change is read.</param>
/// <param name="ExpiresAt">µs since 1970; 0 means never.</param>
/// <param name="Type">What a put has left in the key. Only a string comes with its value.</param>
public readonly record struct Change(
    int Shard, Lsn Lsn, Term Term, long Time, ChangeKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long ExpiresAt,
    bool EndsRecord, KeyType Type = KeyType.String)
{
    /// <summary>Null for a flush of all databases.</summary>
    public int? Database { get; init; } = 0;

    /// <summary>The second database of a swap.</summary>
    public int? OtherDatabase { get; init; }

    /// <summary>
    /// The length of a large string whose value the record lacks, and otherwise 0. Read such a value by its key. It happens to changes from
    /// before the slot was created.
    /// </summary>
    public int OmittedBytes { get; init; }
}
