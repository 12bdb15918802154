using Cluster.Commands.Journals;

namespace Cluster.Commands.Notes;

/// <summary>The events of journals as changes. Their key is the partition.</summary>
internal static class JournalNotes
{
    private const int PageBytes = 256 << 10;

    /// <param name="stored">The value in the series of the persistence id.</param>
    public static void AddEvent(this NoteWriter to, scoped ReadOnlySpan<byte> id, long number, scoped ReadOnlySpan<byte> stored)
    {
        int at = 0;
        to.Add(id).Add(number).Add(Varint.Read(stored, ref at));
        for (long tags = Varint.Read(stored, ref at); tags > 0; tags--) to.Add(JournalFields.ReadSized(stored, ref at));
        to.Add(stored[at..]);
    }

    /// <summary>Whether the system key is the head of a persistence id's events, in a partition that is not being dropped.</summary>
    public static bool IsHead(Keyspace keys, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> partition, out ReadOnlySpan<byte> id) =>
        JournalKeys.Split(key, out partition, out id) == JournalKeys.Events
        && JournalKeys.Of(partition, JournalKeys.Events, id, keys.Scratch).Length == key.Length
        && PartitionState.Of(keys, partition) is not [PartitionState.Dropping, ..];

    /// <summary>All events that a read would return.</summary>
    public static void Whole(NoteWriter to, Keyspace keys, ReadOnlySpan<byte> partition, ReadOnlySpan<byte> id)
    {
        var page = keys.RentBuffer();
        var series = new Series(keys);
        series.Open(partition, JournalKeys.Events, id);
        for (long through = new StoredNumber(keys, JournalKeys.Deletion).Read(partition, id); through < series.Last;)
        {
            through = series.Read(through + 1, series.Last, page, PageBytes);
            for (int at = 0; at < page.Length;)
            {
                var entry = SeriesEntry.At(page.Span, at);
                to.Begin(NoteCode.AddEvent).AddEvent(id, entry.Number, entry.ValueIn(page));
                at = entry.End;
            }
        }
    }
}
