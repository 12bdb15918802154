using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Shards.Replica;

/// <summary>It may be lost, late or repeated.</summary>
internal interface IRepairMessage : IShardMessage;

internal sealed record RepairRequest(RepairQuery Query) : IRepairMessage;

internal sealed record RepairReply(RepairAnswer Answer) : IRepairMessage;

/// <summary>Asks an idle leader for a time record, so that the sender can seal a segment.</summary>
internal sealed record RecordWanted : IRepairMessage;

/// <summary>Asks the leader to let its slots pass the end of a segment that the sender must free, as soon as their holders have.</summary>
internal sealed record ReleaseWanted(Lsn Through) : IRepairMessage;

/// <summary>The replica's <see cref="DamageList"/> has changed. Local only.</summary>
internal sealed class DamageChanged : IShardEvent
{
    public static readonly DamageChanged Instance = new();
}
