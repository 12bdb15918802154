using Cluster.Storage.Levels;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Streams;

/// <summary>The commands on the entries of a stream.</summary>
internal static class StreamCommands
{
    private const string Threshold = "<MAXLEN | MINID> [= | ~] threshold [LIMIT count]";

    public static readonly DataCommand[] All =
    [
        new("xadd", -5, FastWrite | Combinable, OneKey,
            $"key [NOMKSTREAM] {EntryReferences.Syntax} [IDMPAUTO producer | IDMP producer idempotent-id] [{Threshold}] <* | id> "
            + "field value [field value ...]", "Appends an entry to a stream.", Add),
        new("xtrim", -4, Write | Removes, OneKey, $"key {Threshold} {EntryReferences.Syntax}",
            "Removes the oldest entries of a stream.", Trim),
        new("xdel", -3, FastWrite | Removes, OneKey, "key id [id ...]", "Deletes entries of a stream.", Delete),
        new("xdelex", -5, FastWrite | Removes, OneKey, $"key {EntryReferences.Syntax} IDS numids id [id ...]",
            "Deletes entries, with a rule for consumer groups.", (ref call) => EntryReferences.Delete(ref call, acknowledges: false)),
        new("xackdel", -6, FastWrite | Removes, OneKey, $"key group {EntryReferences.Syntax} IDS numids id [id ...]",
            "Acknowledges entries for a group, and deletes them.", (ref call) => EntryReferences.Delete(ref call, acknowledges: true)),
        new("xlen", 2, FastRead, OneKey, "key", "Counts the entries of a stream.", Length),
        new("xrange", -4, ReadOnly, OneKey, "key start end [COUNT count]", "Returns the entries between two IDs.",
            (ref call) => Range(ref call, backwards: false)),
        new("xrevrange", -4, ReadOnly, OneKey, "key end start [COUNT count]", "Returns the entries between two IDs, newest first.",
            (ref call) => Range(ref call, backwards: true)),
        new("xsetid", -3, FastWrite, OneKey, "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
            "Sets the last ID and the counters of a stream.", SetId),
        .. ReadCommands.All,
        .. PendingCommands.All,
        .. ProducerCommands.All,
        ReleaseCommand.Command,
        GroupCommand.Command,
        StreamInfoCommand.Command,
    ];

    private static void Add(ref CommandCall call)
    {
        var options = default(AddOptions);
        if (!options.TryParse(ref call, isAdd: true) || !TryCheckEntry(ref call, options)) return;
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (options.NeedsStream && !stream.Exists)
        {
            call.Reply.Nil();
            return;
        }

        if (!TryChooseId(ref call, options, stream.LastId, out var id)) return;
        var name = IdempotentName(call, options);
        if (!name.IsEmpty && options.Id is null && ProducerCommands.IsDuplicate(ref stream, call[options.Producer], name, out var original))
        {
            original.WriteTo(ref call.Reply);
            return;
        }

        var items = call.Keys.RentBuffer();
        for (int i = options.IdIndex + 1; i < call.Count; i++) StoredStream.AppendItem(items, call[i]);
        stream.Add(id, items.Span);
        if (stream.HasProducers) new IdempotentIds(stream).Sweep();
        if (!name.IsEmpty) ProducerCommands.Remember(ref stream, new IdempotentId(call[options.Producer], name, id));
        call.Keys.Notify(KeyEvent.Stream, "xadd"u8, call[1]);
        options.Trim(ref stream, call[1]);
        id.WriteTo(ref call.Reply);
    }

    /// <summary>Empty without IDMP and IDMPAUTO.</summary>
    private static ReadOnlySpan<byte> IdempotentName(scoped in CommandCall call, AddOptions options)
    {
        if (options.Producer == 0) return default;
        call.Keys.Require(Feature.StreamOptions, "an idempotent XADD");
        return options.NamesByFields ? ProducerCommands.NameOfFields(call, options.IdIndex + 1) : call[options.Producer + 1];
    }

    private static bool TryCheckEntry(ref CommandCall call, AddOptions options)
    {
        int items = call.Count - options.IdIndex - 1;
        if (items < 2 || items % 2 != 0) return call.FailArity();
        return options.Id != StreamId.Zero || options.ChoosesSequence
            || call.Fail("ERR The ID specified in XADD must be greater than 0-0"u8);
    }

    private static bool TryChooseId(ref CommandCall call, AddOptions options, StreamId last, out StreamId id)
    {
        id = options.Id ?? new StreamId((ulong)call.Keys.NowMillis, 0);
        if (last == StreamId.Max) return call.Fail("ERR The stream has exhausted the last possible ID, unable to add more items"u8);
        if (id <= last && (options.Id is null || (options.ChoosesSequence && id.Millis == last.Next.Millis))) id = last.Next;
        return id > last || call.Fail("ERR The ID specified in XADD is equal or smaller than the target stream top item"u8);
    }

    private static void Trim(ref CommandCall call)
    {
        var options = default(AddOptions);
        if (options.TryParse(ref call, isAdd: false) && StoredStream.TryOpen(ref call, 1, out var stream))
            call.Reply.Integer(options.Trim(ref stream, call[1]));
    }

    private static void Delete(ref CommandCall call)
    {
        if (!StoredStream.TryOpen(ref call, 1, out var stream) || (stream.Exists && !call.TryIds(2))) return;
        long deleted = 0;
        for (int i = 2; stream.Exists && i < call.Count; i++) deleted += stream.Delete(call.IdAt(i)) ? 1 : 0;
        if (deleted > 0) call.Keys.Notify(KeyEvent.Stream, "xdel"u8, call[1]);
        call.Reply.Integer(deleted);
    }

    private static void Length(ref CommandCall call)
    {
        if (StoredStream.TryOpen(ref call, 1, out var stream)) call.Reply.Integer(stream.Length);
    }

    private static void Range(ref CommandCall call, bool backwards)
    {
        if (!call.TryStart(backwards ? 3 : 2, out var first) || !call.TryEnd(backwards ? 2 : 3, out var last)) return;
        long most = long.MaxValue;
        for (int i = 4; i < call.Count; i += 2)
            if (!(call.HasOption(i, "COUNT"u8) ? call.TryInteger(i + 1, out most) : call.FailSyntax())) return;
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (most <= 0 && stream.Exists)
        {
            call.Reply.NilArray();
            return;
        }

        long start = stream.CountBelow(first), end = stream.CountUpTo(last);
        stream.WriteEntries(ref call.Reply, backwards ? end - 1 : start, Math.Max(0, Math.Min(end - start, most)), backwards);
    }

    private static void SetId(ref CommandCall call)
    {
        if (!call.TryId(2, out var id) || !TrySetIdOptions(ref call, id, out long added, out var maxDeleted)) return;
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!stream.Exists) call.Fail("ERR no such key"u8);
        else if (id < stream.MaxDeletedId) call.Fail("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"u8);
        else if (id < stream.TopId) call.Fail("ERR The ID specified in XSETID is smaller than the target stream top item"u8);
        else if (added >= 0 && added < stream.Length)
            call.Fail("ERR The entries_added specified in XSETID is smaller than the target stream length"u8);
        else
        {
            if (id < stream.LastId) EndOrders(stream);
            stream.LastId = id;
            if (added >= 0) stream.EntriesAdded = added;
            if (maxDeleted != StreamId.Zero) stream.MaxDeletedId = maxDeleted;
            stream.SaveCounters();
            call.Keys.Notify(KeyEvent.Stream, "xsetid"u8, call[1]);
            call.Reply.Ok();
        }
    }

    /// <summary>A trimmed entry that is still pending could be added again, and its group's order may have dropped it.</summary>
    private static void EndOrders(StoredStream stream)
    {
        var name = stream.Keys.RentBuffer();
        for (long rank = 0; rank < stream.Groups.Count; rank++)
            if (ConsumerGroup.TryFind(stream, name.Assign(stream.Groups.At(rank).Key), out var group)) group.EndOrder();
    }

    private static bool TrySetIdOptions(ref CommandCall call, StreamId id, out long added, out StreamId maxDeleted)
    {
        (added, maxDeleted) = (StoredStream.Unknown, StreamId.Zero);
        for (int i = 3; i < call.Count; i += 2)
        {
            if (call.HasOption(i, "ENTRIESADDED"u8))
            {
                if (!call.TryInteger(i + 1, out added)) return false;
                if (added < 0) return call.Fail("ERR entries_added must be positive"u8);
            }
            else if (call.HasOption(i, "MAXDELETEDID"u8))
            {
                if (!call.TryId(i + 1, out maxDeleted)) return false;
                if (id < maxDeleted) return call.Fail("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"u8);
            }
            else return call.FailSyntax();
        }

        return true;
    }
}
