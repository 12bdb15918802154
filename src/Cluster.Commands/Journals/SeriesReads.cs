namespace Cluster.Commands.Journals;

/// <summary>What recoveries and queries ask. An argument names a series by its kind's letter, followed by the id or tag.</summary>
internal static class SeriesReads
{
    private const int PageBytes = 128 << 10;

    /// <summary>About a hundred pointers, each of which costs a few reads.</summary>
    private const int IndexPageBytes = 3 << 10;

    /// <summary>
    /// Replies with the number through which it has read, and the entries. A pointer is followed by its event.
    /// Only the first entry may wait for the disk. A command that waited for each would end up running alone, and hold its shard.
    /// </summary>
    public static void Read(ref CommandCall call)
    {
        var series = new Series(call.Keys);
        Open(ref series, call[1], call[2]);
        if (call.Count > 5) RequireReached(ref call, series.Last);
        bool isIndex = call[2][0] is JournalKeys.All or JournalKeys.Tag;
        var page = call.Keys.RentBuffer();
        long hidden = call[2][0] == JournalKeys.Events ? new StoredNumber(call.Keys, JournalKeys.Deletion).Read(call[1], call[2][1..]) : 0;
        long through = 0;
        try
        {
            through = series.Read(Math.Max(call.Number(3), hidden + 1), call.Number(4), page, isIndex ? IndexPageBytes : PageBytes);
        }
        catch (CommandInterruptedException) when (page.Length > 0)
        {
            call.Keys.Staged.DismissInterruption();
            for (var entry = default(SeriesEntry); entry.End < page.Length; through = entry.Number)
                entry = SeriesEntry.At(page.Span, entry.End);
        }

        if (isIndex) page = Resolve(call.Keys, call[1], page, ref through);
        call.Reply.ArrayHeader(2);
        call.Reply.Integer(through);
        call.Reply.Bulk(page.Span);
    }

    /// <summary>For the name 'c' it replies with a time that all later events of the partition will pass (C42).</summary>
    public static void Peek(ref CommandCall call)
    {
        if (call[2] is [JournalKeys.Clock])
        {
            call.Reply.Integer(Math.Max(new StoredNumber(call.Keys, JournalKeys.Clock).Read(call[1]), call.Keys.Staged.TimeOfDay));
            return;
        }

        var series = new Series(call.Keys);
        Open(ref series, call[1], call[2]);
        call.Reply.Integer(series.Last);
    }

    public static void Last(ref CommandCall call)
    {
        RequireOwn(ref call, 2, call.Count);
        ReplyWithLast(ref call, firstKey: 2);
    }

    public static void Close(ref CommandCall call)
    {
        long time = call.Time(2);
        RequireOwn(ref call, 3, call.Count);
        var clock = new StoredNumber(call.Keys, JournalKeys.Clock);
        for (int key = 3; key < call.Count; key++)
            if (clock.Read(call[key]) < time) clock.Write(call[key], time);
        ReplyWithLast(ref call, firstKey: 3);
    }

    /// <summary>Replies with the highest number, once the series has passed the given one in any of the partitions.</summary>
    public static void Wait(ref CommandCall call)
    {
        const int name = 2, firstKey = 4;
        if (!call.TryTimeoutSeconds(1)) return;
        int rest = call.Count - firstKey, partitions = (int)call.Number(3, least: (rest + 1) / 2, most: rest / 2);
        RequireOwn(ref call, firstKey, firstKey + partitions);
        var series = new Series(call.Keys);
        long last = 0;
        for (int key = firstKey; key < firstKey + partitions; key++)
        {
            Open(ref series, call[key], call[name]);
            if (series.Last > call.Number(key + partitions)) last = Math.Max(last, series.Last);
        }

        if (last > 0) call.Reply.Integer(last);
        else call.WaitForSeries(name, firstKey, partitions);
    }

    /// <summary>A move may have parted the partitions since the command was routed. One of another shard would look empty.</summary>
    public static void RequireOwn(ref CommandCall call, int firstKey, int end)
    {
        for (int key = firstKey; key < end; key++)
            if (!call.Keys.Staged.Range.Owns(0, call[key])) throw new CommandLimitException("CROSSSLOT a partition is in another shard");
    }

    /// <summary>C88: numbers rise along the log, so a replica whose series has reached the end of a range has the whole range.</summary>
    private static void RequireReached(ref CommandCall call, long last)
    {
        if (call.Count > 6 || !System.Text.Ascii.EqualsIgnoreCase(call[5], "REACHED"u8))
            throw new CommandLimitException("ERR syntax error");
        if (last < call.Number(4) || PartitionState.Of(call.Keys, call[1]) is [PartitionState.Migrating, ..])
            throw new CommandLimitException("BEHIND this replica has not reached the end of that range");
    }

    private static void ReplyWithLast(ref CommandCall call, int firstKey)
    {
        var series = new Series(call.Keys);
        call.Reply.ArrayHeader(call.Count - firstKey);
        for (int key = firstKey; key < call.Count; key++)
        {
            PartitionState.RequireOpen(call.Keys, call[key]); // Every recovery and query begins here.
            Open(ref series, call[key], call[1]);
            call.Reply.Integer(series.Last);
        }
    }

    private static ByteBuffer Resolve(Keyspace keys, ReadOnlySpan<byte> partition, ByteBuffer pointers, ref long through)
    {
        var events = new Series(keys);
        ByteBuffer page = keys.RentBuffer(), found = keys.RentBuffer();
        var deletion = new StoredNumber(keys, JournalKeys.Deletion);
        var done = default(SeriesEntry);
        try
        {
            for (SeriesEntry entry; done.End < pointers.Length && page.Length < PageBytes; done = entry)
            {
                entry = SeriesEntry.At(pointers.Span, done.End);
                var pointer = entry.ValueIn(pointers);
                int at = 0;
                long number = Varint.Read(pointer, ref at);
                var id = JournalFields.ReadSized(pointer, ref at);
                if (number <= deletion.Read(partition, id)) continue;
                events.Open(partition, JournalKeys.Events, id);
                if (!events.TryFind(number, found, out var stored))
                    throw new InvalidDataException("a journal's index names a missing event");
                found.Splice(0, found.Length - stored.Length, pointer);
                SeriesEntry.WriteValue(page, entry.Number, found.Span);
            }
        }
        catch (CommandInterruptedException) when (done.End > 0)
        {
            keys.Staged.DismissInterruption();
        }

        if (done.End < pointers.Length) through = done.Number;
        return page;
    }

    private static void Open(ref Series series, scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> name)
    {
        if (name is not ([JournalKeys.All or JournalKeys.Ids] or [JournalKeys.Events or JournalKeys.Tag, ..]))
            throw new CommandLimitException("ERR a series is 'a', 'i', 'e' with a persistence id, or 't' with a tag");
        series.Open(partition, name[0], name[1..]);
    }
}
