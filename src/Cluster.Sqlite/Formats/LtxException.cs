namespace Cluster.Storage.Sqlite;

/// <summary>The rule of docs/formats/ltx.md that a file breaks.</summary>
public enum LtxProblem
{
    Truncated,
    Magic,
    Flags,
    PageSize,
    TxIds,
    Timestamp,
    WalPosition,
    PreApplyChecksum,
    PageFlags,
    PageOrder,
    LockPage,
    PageBeyondCommit,
    MissingPage,
    Compression,
    Index,
    PostApplyChecksum,
    FileChecksum,
    TrailingBytes,
    NotContiguous,
}

/// <summary>An LTX file is ill-formed, or does not continue the file before it.</summary>
public sealed class LtxException(LtxProblem problem, string message, Exception? inner = null) : StorageException(message, inner)
{
    public LtxProblem Problem { get; } = problem;

    /// <summary>The same error with the file's name in front.</summary>
    internal LtxException In(object file) => new(Problem, $"{file}: {Message}", this);

    internal static LtxException Truncated(string part) => new(LtxProblem.Truncated, $"the LTX file ends within its {part}");
}
