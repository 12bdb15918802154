using Cluster.Commands.Protocol;

namespace Cluster.Shards.Batches.Waiting;

/// <summary>The connection of a <see cref="BlockedCall"/>. The shard's actor calls it, so it must not wait.</summary>
internal interface IWaitingClient
{
    /// <summary>Returns the error if the client may no longer run its command.</summary>
    string? RefusalOf(CommandArguments command);
}
