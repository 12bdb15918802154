using Cluster.Storage;

namespace Cluster.Actors.Slots.Changes;

public enum ChangeKind : byte
{
    Put = 0,
    Delete = 1,

    /// <summary>Every key of the shard is gone. No key.</summary>
    Flush = 2,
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
    bool EndsRecord, KeyType Type = KeyType.String);
