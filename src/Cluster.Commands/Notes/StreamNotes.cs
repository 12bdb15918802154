using Cluster.Commands.Streams;

namespace Cluster.Commands.Notes;

/// <summary>The arguments of the changes of streams. They are those of the Redis commands, without the key.</summary>
internal static class StreamNotes
{
    public static void AddEntry(this NoteWriter to, StreamId id, scoped ReadOnlySpan<byte> items)
    {
        to.Add(id);
        for (int offset = 0; offset < items.Length;) to.Add(StoredStream.ReadItem(items, ref offset));
    }

    /// <param name="followsDeletes">
    /// An XDEL has stood for a trim, and raised the consumer's highest deleted ID. XSETID ignores 0-0, so the lowest ID takes its place.
    /// </param>
    public static void AddCounters(this NoteWriter to, StoredStream stream, bool followsDeletes)
    {
        var deleted = followsDeletes && stream.MaxDeletedId == StreamId.Zero ? StreamId.Zero.Next : stream.MaxDeletedId;
        to.Add(stream.LastId).Add("ENTRIESADDED"u8).Add(stream.EntriesAdded).Add("MAXDELETEDID"u8).Add(deleted);
    }

    public static void AddLimits(this NoteWriter to, ProducerState state) =>
        to.Add("IDMP-DURATION"u8).Add(state.Seconds).Add("IDMP-MAXSIZE"u8).Add(state.IdsMax);

    public static void AddIdempotentId(this NoteWriter to, scoped IdempotentId id) => to.Add(id.Producer).Add(id.Name).Add(id.Entry);

    public static void AddRelease(this NoteWriter to, scoped ReadOnlySpan<byte> group, StreamId id, PendingEntry pending) =>
        to.Add(group).Add("FAIL"u8).Add("IDS"u8).Add(1).Add(id).Add("RETRYCOUNT"u8).Add(pending.Deliveries).Add("FORCE"u8);

    public static void AddCreation(this NoteWriter to, scoped ReadOnlySpan<byte> group, StreamId last) =>
        to.Add("CREATE"u8).Add(group).Add(last).Add("MKSTREAM"u8);

    public static void AddPosition(this NoteWriter to, scoped ReadOnlySpan<byte> group, StreamId last, long entriesRead) =>
        to.Add("SETID"u8).Add(group).Add(last).Add("ENTRIESREAD"u8).Add(entriesRead);

    public static void AddClaim(
        this NoteWriter to, scoped ReadOnlySpan<byte> group, scoped ReadOnlySpan<byte> consumer, StreamId id, PendingEntry pending)
    {
        to.Add(group).Add(consumer).Add(0).Add(id);
        to.Add("TIME"u8).Add(pending.DeliveredAt).Add("RETRYCOUNT"u8).Add(pending.Deliveries).Add("FORCE"u8).Add("JUSTID"u8);
    }

    /// <summary>Only an entry that exists can be claimed or named. So a deleted one is added empty for that, and deleted again.</summary>
    public static void Whole(NoteWriter to, StoredStream stream)
    {
        var deleted = DeletedButNeeded(stream);
        int added = 0;
        foreach (var entry in stream.Entries)
        {
            var id = StoredStream.IdOf(entry);
            for (; added < deleted.Count && deleted[added] < id; added++) to.Begin(NoteCode.XAdd).AddEntry(deleted[added], [0, 0]);
            to.Begin(NoteCode.XAdd).AddEntry(id, entry.Value);
            if (to.HasOverflowed) return;
        }

        for (; added < deleted.Count; added++) to.Begin(NoteCode.XAdd).AddEntry(deleted[added], [0, 0]);
        foreach (var entry in stream.Groups) Group(to, new ConsumerGroup(stream, entry));
        if (stream.Length == 0 && stream.Groups.Count == 0)
        {
            to.Begin(NoteCode.XGroup).AddCreation([], StreamId.Zero);
            to.Begin(NoteCode.XGroup).Add("DESTROY"u8).Add(""u8);
        }

        if (stream.HasProducers) Producers(to, stream);

        // Unlike XDEL, a trim leaves the highest deleted ID alone.
        var first = stream.Length == 0 ? StreamId.Max : stream.FirstId;
        foreach (var id in deleted)
            if (id > first) to.Begin(NoteCode.XDel).Add(id);
        if (deleted.Count > 0) to.Begin(NoteCode.XTrim).Add("MAXLEN"u8).Add(stream.Length);
        to.Begin(NoteCode.XSetId).AddCounters(stream, followsDeletes: deleted is [.., var newest] && newest > first);
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            to.Begin(NoteCode.XGroup).AddPosition(group.Name, group.LastId, group.EntriesRead);
        }
    }

    private static void Group(NoteWriter to, scoped ConsumerGroup group)
    {
        to.Begin(NoteCode.XGroup).AddCreation(group.Name, group.LastId);
        foreach (var entry in group.Consumers)
            to.Begin(NoteCode.XGroup).Add("CREATECONSUMER"u8).Add(group.Name).Add(OwnedRange.NameOf(entry));
        foreach (var entry in group.Pending)
        {
            var pending = PendingEntry.Of(entry);
            if (pending.IsReleased) continue;
            to.Begin(NoteCode.XClaim).AddClaim(group.Name, group.OwnerOf(pending), OwnedRange.IdOf(entry), pending);
        }

        foreach (var item in group.Order.Released)
        {
            var id = DeliveryOrder.IdOf(item);
            to.Begin(NoteCode.XNack).AddRelease(group.Name, id, group.GetPending(id));
        }
    }

    private static void Producers(NoteWriter to, StoredStream stream)
    {
        if (!stream.Producers.HasLimitsOf(ProducerState.Default)) to.Begin(NoteCode.XCfgSet).AddLimits(stream.Producers);
        var ids = new IdempotentIds(stream);
        foreach (var entry in ids.Stored)
            if (IdempotentIds.Read(entry.Key) is var id && !ids.HasExpired(id.Entry)) to.Begin(NoteCode.XIdmpRecord).AddIdempotentId(id);
    }

    /// <summary>In ascending order.</summary>
    private static List<StreamId> DeletedButNeeded(StoredStream stream)
    {
        HashSet<StreamId> ids = [];
        foreach (var entry in stream.PendingByGroup)
            if (OwnedRange.IdOf(entry) is var id && !stream.TryFind(id, out _)) ids.Add(id);
        var named = new IdempotentIds(stream);
        foreach (var entry in named.Stored)
            if (IdempotentIds.Read(entry.Key).Entry is var id && !named.HasExpired(id) && !stream.TryFind(id, out _)) ids.Add(id);
        return [.. ids.OrderBy(static id => (id.Millis, id.Sequence))];
    }
}
