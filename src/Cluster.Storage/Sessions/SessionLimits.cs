namespace Cluster.Storage.Sessions;

/// <summary>
/// The limits of a session table. They affect replicated state and must be equal on all replicas, so they are part of the format and not
/// settings.
/// </summary>
internal static class SessionLimits
{
    /// <summary>The number of replies kept per session. Also the limit on a forwarder's outstanding writes per session and shard.</summary>
    public const int Window = 64;

    /// <summary>A longer reply is not stored. A retry then learns that the write was applied, but not its result.</summary>
    public const int ReplyBytesMax = 256;

    /// <summary>The limit on all replies of one sequence number together.</summary>
    public const int SequenceBytesMax = 2048;

    /// <summary>A session is evicted after this much log time without a write.</summary>
    public const long IdleMicros = 600_000_000;

    /// <summary>Above this size the table evicts the least recently used session.</summary>
    public const long BytesMax = 32L << 20;

    /// <summary>The overhead charged per session, excluding replies. The next constant is charged per kept sequence number.</summary>
    public const int SessionBytes = 160;
    public const int EntryBytes = 16;
}
