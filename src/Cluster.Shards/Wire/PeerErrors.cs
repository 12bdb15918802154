using System.Text;

namespace Cluster.Shards.Wire;

/// <summary>The errors that a node must tell from others with the same Redis code.</summary>
internal enum PeerError
{
    Other,

    /// <summary>The meta shard's leader has lost its term, and may have logged the request before.</summary>
    MetaLeaderChanged,

    /// <summary>The raise of the feature level has begun, and waits for nodes.</summary>
    LevelBeingRaised,

    /// <summary>The meta shard's leader lacks the reports that it needs to decide.</summary>
    ReportsMissing,

    SlotsMoving,
    SlotWithoutElements,
    UnknownSlotCommand,
    StorageFailed,
    ValueDamaged,
    SessionOfParent,
    NoMemoryForKeys,
}

/// <summary>
/// A reply between nodes has only the text of an error. Nodes of 0.6.0 send and test these texts, so their wording is fixed
/// (docs/design/errors.md).
/// </summary>
internal static class PeerErrors
{
    public const string MetaLeaderChanged = "TRYAGAIN the meta shard has another leader now, or none: try again";
    public const string LevelBeingRaisedPrefix = "TRYAGAIN the cluster is being raised to level ";
    public const string ReportsMissingPrefix = "TRYAGAIN cannot confirm";
    public const string SlotsMoving = "TRYAGAIN a move of shards is under way, and this one cannot serve its slots now";
    public const string SlotWithoutElementsSuffix = "' has no elements: create another one with --kind elements";
    public const string UnknownSlotCommand = "ERR unknown replication slot command";
    public const string StorageFailed = "MISCONF the shard's storage on this node has failed: see its log, other nodes serve the shard";

    public const string ValueDamaged =
        "MISCONF the stored value is damaged, and no replica has supplied an intact copy: see the log of the shard's leader";

    public const string SessionOfParent =
        "UNKNOWN outcome unknown, shard=? term=? lsn=? (the session began before its shard was moved: start a new session)";

    private const string NoMemoryForKeysSuffix = " has no memory for more keys: delete some, or give it more memory (cluster.memory-limit)";

    public static string NoMemoryForKeys(string node) => $"OOM command not allowed: {node}{NoMemoryForKeysSuffix}";

    public static PeerError CodeOf(ReadOnlySpan<byte> error) => CodeOf(Encoding.UTF8.GetString(error));

    public static PeerError CodeOf(string? error) => error switch
    {
        null => PeerError.Other,
        MetaLeaderChanged => PeerError.MetaLeaderChanged,
        SlotsMoving => PeerError.SlotsMoving,
        UnknownSlotCommand => PeerError.UnknownSlotCommand,
        StorageFailed => PeerError.StorageFailed,
        ValueDamaged => PeerError.ValueDamaged,
        SessionOfParent => PeerError.SessionOfParent,
        _ when error.StartsWith(LevelBeingRaisedPrefix, StringComparison.Ordinal) => PeerError.LevelBeingRaised,
        _ when error.StartsWith(ReportsMissingPrefix, StringComparison.Ordinal) => PeerError.ReportsMissing,
        _ when error.EndsWith(SlotWithoutElementsSuffix, StringComparison.Ordinal) => PeerError.SlotWithoutElements,
        _ when error.EndsWith(NoMemoryForKeysSuffix, StringComparison.Ordinal) => PeerError.NoMemoryForKeys,
        _ => PeerError.Other,
    };
}
