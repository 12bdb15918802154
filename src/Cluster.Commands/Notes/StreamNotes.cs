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

    public static void AddCounters(this NoteWriter to, StoredStream stream) =>
        to.Add(stream.LastId).Add("ENTRIESADDED"u8).Add(stream.EntriesAdded).Add("MAXDELETEDID"u8).Add(stream.MaxDeletedId);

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

    /// <summary>Only an entry that exists can be claimed. So one that is pending but deleted is added empty, and deleted again.</summary>
    public static void Whole(NoteWriter to, StoredStream stream)
    {
        var deleted = DeletedButPending(stream);
        int added = 0;
        foreach (var entry in stream.Entries)
        {
            var id = StoredStream.IdOf(entry);
            for (; added < deleted.Count && deleted[added] < id; added++) to.Begin(NoteCode.XAdd).AddEntry(deleted[added], [0, 0]);
            to.Begin(NoteCode.XAdd).AddEntry(id, entry.Value);
        }

        for (; added < deleted.Count; added++) to.Begin(NoteCode.XAdd).AddEntry(deleted[added], [0, 0]);
        foreach (var entry in stream.Groups) Group(to, new ConsumerGroup(stream, entry));
        if (stream.Length == 0 && stream.Groups.Count == 0)
        {
            to.Begin(NoteCode.XGroup).AddCreation([], StreamId.Zero);
            to.Begin(NoteCode.XGroup).Add("DESTROY"u8).Add(""u8);
        }

        // Unlike XDEL, a trim leaves the highest deleted ID alone.
        var first = stream.Length == 0 ? StreamId.Max : stream.FirstId;
        foreach (var id in deleted)
            if (id > first) to.Begin(NoteCode.XDel).Add(id);
        if (deleted.Count > 0) to.Begin(NoteCode.XTrim).Add("MAXLEN"u8).Add(stream.Length);
        to.Begin(NoteCode.XSetId).AddCounters(stream);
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
            to.Begin(NoteCode.XClaim).AddClaim(group.Name, group.OwnerOf(pending), OwnedRange.IdOf(entry), pending);
        }
    }

    /// <summary>In ascending order.</summary>
    private static List<StreamId> DeletedButPending(StoredStream stream)
    {
        HashSet<StreamId> ids = [];
        foreach (var entry in stream.PendingByGroup)
            if (OwnedRange.IdOf(entry) is var id && !stream.TryFind(id, out _)) ids.Add(id);
        return [.. ids.OrderBy(static id => (id.Millis, id.Sequence))];
    }
}
