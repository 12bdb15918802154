using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>
/// The pending entries of a group in the order in which XREADGROUP with CLAIM takes them (docs/formats/stream.md): the released ones as
/// they were released, and then the others by the time of their delivery.
/// Invariants:
/// I1 It lists every released entry, and nothing that is not pending.
/// I2 It lists an entry with an owner only if the group <see cref="ConsumerGroup.IsOrdered"/>, and then each that the stream still has.
/// I3 A released entry is set aside only while the stream lacks it, or until the group is ordered again.
/// </summary>
internal readonly struct DeliveryOrder(StoredStream stream, ulong group)
{
    /// <summary>Added to the place of a released entry that is set aside.</summary>
    private const ulong Aside = 1UL << 62;

    public OwnedRange All => OwnedRange.Of(Tree, group);

    public OwnedRange Released => OwnedRange.Between(Tree, new PackedNumbers(group), new PackedNumbers(group, 1));

    public OwnedRange Owned => OwnedRange.Between(Tree, new PackedNumbers(group, 1), new PackedNumbers(group + 1));

    private OwnedRange Claimable => OwnedRange.Between(Tree, new PackedNumbers(group), new PackedNumbers(group, 0, Aside));

    private Tree Tree => stream.PendingByConsumer;

    public static StreamId IdOf(Entry item) => Item.Of(item).Id;

    /// <summary>Puts the entry behind the others of its time. Returns it with its place.</summary>
    public PendingEntry Append(StreamId id, PendingEntry pending)
    {
        ulong time = TimeOf(pending), place = 0;
        long end = Tree.RankOf(new PackedNumbers(group, time, Aside).Span, out _);
        if (end > 0 && Tree.At(end - 1) is var last && last.Key.StartsWith(new PackedNumbers(group, time).Span))
            place = Item.Of(last).Place + 1;
        pending = pending with { Place = place };
        Tree.Set(KeyOf(id, pending).Span, default);
        return pending;
    }

    /// <summary>At the place that it has.</summary>
    public void Add(StreamId id, PendingEntry pending)
    {
        if (pending.IsReleased) Tree.Remove(AsideKeyOf(id, pending.Place).Span); // I3
        Tree.Set(KeyOf(id, pending).Span, default);
    }

    public void Remove(StreamId id, PendingEntry pending)
    {
        Tree.Remove(KeyOf(id, pending).Span);
        if (pending.IsReleased) Tree.Remove(AsideKeyOf(id, pending.Place).Span);
    }

    /// <summary>The first entries that the stream still has, and that have been idle for that long.</summary>
    /// <param name="nextIn">The ms until a further one may be. The maximum if none is in sight.</param>
    public Span<StreamId> FindIdle(long minIdle, long most, out long nextIn)
    {
        var found = stream.Keys.RentBuffer();
        nextIn = Math.Min(Collect(Claimable, minIdle, ref most, found), Collect(Owned, minIdle, ref most, found));
        return StreamId.AllIn(found);
    }

    /// <summary>Returns the ms until a further entry of the range may be idle for that long.</summary>
    private long Collect(OwnedRange range, long minIdle, ref long most, ByteBuffer found)
    {
        List<Item>? deleted = null;
        long nextIn = long.MaxValue;
        foreach (var entry in range)
        {
            if (most == 0) break;
            var item = Item.Of(entry);
            long idle = Math.Max(0, stream.Keys.NowMillis - (item.Time == 0 ? 0 : (long)(item.Time - 1)));
            if (idle < minIdle)
            {
                nextIn = minIdle - idle;
                break;
            }

            if (stream.TryFind(item.Id, out _))
            {
                item.Id.AppendTo(found);
                most--;
            }
            else (deleted ??= []).Add(item);
        }

        // They stay pending, but no later call has to pass them again.
        foreach (var item in deleted ?? [])
        {
            Tree.Remove(KeyOf(item).Span);
            if (item.Time == 0) Tree.Set(AsideKeyOf(item.Id, item.Place).Span, default); // I1
        }

        return nextIn;
    }

    private static ulong TimeOf(PendingEntry pending) => pending.IsReleased ? 0 : (ulong)Math.Max(0, pending.DeliveredAt) + 1;

    private PackedNumbers KeyOf(StreamId id, PendingEntry pending) => KeyOf(new Item(TimeOf(pending), pending.Place, id));

    private PackedNumbers AsideKeyOf(StreamId id, ulong place) => KeyOf(new Item(0, Aside + place, id));

    private PackedNumbers KeyOf(Item item) => new(group, item.Time, item.Place, item.Id.Millis, item.Id.Sequence);

    /// <param name="Time">That of the delivery plus 1, or 0 for a released entry.</param>
    private readonly record struct Item(ulong Time, ulong Place, StreamId Id)
    {
        public static Item Of(Entry entry)
        {
            var key = new PackedReader(OwnedRange.NameOf(entry));
            return new Item(key.Number(), key.Number(), key.Id());
        }
    }
}
