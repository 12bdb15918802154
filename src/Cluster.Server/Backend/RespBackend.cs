using Cluster.Actors.Archive;
using Cluster.Actors.Peers;
using Cluster.Actors.Slots;
using Cluster.Archive.Upload;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Status;

namespace Cluster.Server.Backend;

/// <summary>The shards of the node, once they are known. Replaced as a whole.</summary>
/// <param name="Router">Where commands go.</param>
/// <param name="Directory">What this node knows of each shard's leader.</param>
internal sealed record RespBackend(ShardRouter Router, ShardDirectory Directory)
{
    /// <summary>The links to other nodes, for operators.</summary>
    public LinkDirectory Links { get; init; } = new();

    /// <summary>For readers of changes; null without actors.</summary>
    public ChangeFeed? Changes { get; init; }

    /// <summary>Limits and history of replication slots; null without actors.</summary>
    public SlotManagerClient? Slots { get; init; }

    /// <summary>Null: this node archives nothing.</summary>
    public ArchiveContext? Archive { get; init; }

    /// <summary>Why nobody may advance or drop that slot by a command; null if one may. It keeps what the archive still lacks.</summary>
    public string? RefusalOfRelease(string slot) => Archive is not null && slot == ArchiveSource.SlotName
        ? "that could leave a hole in the backup. To end the backup, first run `cluster config set archive.url \"\" --restart`"
        : null;
}
