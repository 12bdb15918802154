using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>An entry that was delivered to a consumer and is not yet acknowledged.</summary>
/// <param name="Consumer">The number of its owner. 0 after XNACK has released it.</param>
/// <param name="Place">Among the entries of the same time in the <see cref="DeliveryOrder"/>.</param>
internal readonly record struct PendingEntry(ulong Consumer, long DeliveredAt, long Deliveries, ulong Place = 0)
{
    public bool IsReleased => Consumer == 0;

    /// <summary>The count stops at its maximum, which marks an entry that XNACK has called fatal.</summary>
    public long NextDeliveries => Deliveries == long.MaxValue ? Deliveries : Deliveries + 1;

    public static PendingEntry Released(long deliveries) => new(Consumer: 0, DeliveredAt: 0, deliveries);

    public static PendingEntry Of(Entry entry)
    {
        var value = new PackedReader(entry.Value);
        return new PendingEntry(value.Number(), (long)value.Number(), (long)value.Number(), value.OptionalNumber());
    }

    public long IdleAt(long now) => Math.Max(0, now - DeliveredAt);

    public bool IsIdleFor(long millis, long now) => IsReleased || IdleAt(now) >= millis;

    public PackedNumbers Pack() =>
        Place == 0 ? new(Consumer, (ulong)DeliveredAt, (ulong)Deliveries) : new(Consumer, (ulong)DeliveredAt, (ulong)Deliveries, Place);
}
