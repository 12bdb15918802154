namespace Cluster.Storage.Sessions;

/// <summary>What a leader does with a write that carries a session.</summary>
internal enum SessionVerdict : byte
{
    /// <summary>The session's next write. Append it.</summary>
    Append = 0,

    /// <summary>
    /// Already appended at the given LSN. Send the stored reply once that LSN commits (<c>ReplyDependency.Look(lsn)</c>). If the reply was
    /// too long to store, only the fact that the write was applied is known.
    /// </summary>
    Repeat = 1,

    /// <summary>The write may have been applied and forgotten. Report an unknown outcome and never append it.</summary>
    Unknown = 2,

    /// <summary>An earlier write of the session is missing. Reject this one with a definite error.</summary>
    Gap = 3,

    /// <summary>The write left no record, but a later one did. It changed nothing and never will.</summary>
    NothingWritten = 4,
}
