using Cluster.Platform.Files;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

public enum IntegrityCheck
{
    None,

    /// <summary><c>PRAGMA quick_check</c>.</summary>
    Quick,

    /// <summary><c>PRAGMA integrity_check</c>, which also compares indexes with their tables.</summary>
    Full,

    /// <summary>Only the b-trees, as <c>PRAGMA quick_check</c> reads them. Rows that break a constraint pass.</summary>
    Structure,
}

/// <summary>What to restore, and how. The default is the latest state.</summary>
public sealed record SqliteRestoreOptions
{
    internal const int ParallelismMax = 256;

    /// <summary>Restores exactly this TXID. It cannot be combined with <see cref="Timestamp"/>.</summary>
    public TxId? TxId { get; init; }

    /// <summary>Restores the last state from before this time that the replica still has.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>How many files are downloaded at once, from 1 to 256.</summary>
    public int Parallelism { get; init; } = 8;

    /// <summary>How SQLite checks the result. <see cref="IntegrityCheck.None"/> also restores a damaged database.</summary>
    public IntegrityCheck IntegrityCheck { get; init; } = IntegrityCheck.Structure;

    /// <summary>An output that exists at the start skips the restore instead of failing it. One of 0 bytes is replaced.</summary>
    public bool IfDatabaseNotExists { get; init; }

    /// <summary>An empty replica skips the restore instead of failing it.</summary>
    public bool IfReplicaExists { get; init; }

    /// <summary>Receives the stored bytes that have been applied, and their total.</summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>Receives the faults that the restore works around.</summary>
    public Action<string>? Warning { get; init; }

    /// <summary>Refuses a <see cref="Timestamp"/> unless the replica shows that no sync before it is left out.</summary>
    internal bool IsExact { get; init; }

    /// <summary>Ends the error for a state with broken b-trees.</summary>
    internal string AdviceOnDamage { get; init; } =
        "Restore an earlier state with -txid or -timestamp, or this one as it is with -integrity-check none";

    /// <summary>Runs on the finished database, before it gets its name.</summary>
    internal Action<IDataFile, SqliteRestorePlan>? BeforePublish { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Parallelism, ParallelismMax);
        if (TxId is not null && Timestamp is not null)
            throw new ArgumentException("A restore takes a TXID or a timestamp, not both.");
    }
}

/// <summary>How a copy follows a replica.</summary>
public sealed record SqliteFollowOptions
{
    /// <summary>Options of the first restore, without a TXID or timestamp. Its Warning also receives the errors of later polls.</summary>
    public SqliteRestoreOptions Restore { get; init; } = new();

    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Receives each new position of the copy.</summary>
    public Action<TxId>? Applied { get; init; }
}
