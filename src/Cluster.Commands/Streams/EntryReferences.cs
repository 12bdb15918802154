namespace Cluster.Commands.Streams;

/// <summary>What the removal of entries does about consumer groups: KEEPREF, DELREF or ACKED.</summary>
internal enum ReferenceRule
{
    Keep,
    Delete,

    /// <summary>An entry stays until every group has read and acknowledged it.</summary>
    OnlyAcknowledged,
}

/// <summary>Removes entries of a stream under a <see cref="ReferenceRule"/>.</summary>
internal static class EntryReferences
{
    public const string Syntax = "[KEEPREF | DELREF | ACKED]";

    private const int Missing = -1, Deleted = 1, Referenced = 2;

    public static ReferenceRule? RuleAt(in CommandCall call, int index) =>
        call.Is(index, "KEEPREF"u8) ? ReferenceRule.Keep
        : call.Is(index, "DELREF"u8) ? ReferenceRule.Delete
        : call.Is(index, "ACKED"u8) ? ReferenceRule.OnlyAcknowledged
        : null;

    /// <summary>XDELEX, or XACKDEL.</summary>
    public static void Delete(ref CommandCall call, bool acknowledges)
    {
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!TryParse(ref call, acknowledges ? 3 : 2, out var rule, out int first, out int end)) return;
        bool exists = acknowledges ? ConsumerGroup.TryFind(stream, call[2], out _) : stream.Exists;
        for (int i = first; exists && i < end; i++)
            if (!call.TryId(i, out _)) return;

        long before = stream.Length;
        call.Reply.ArrayHeader(end - first);
        for (int i = first; i < end; i++)
        {
            var id = exists ? call.IdAt(i) : default;
            if (!exists || (acknowledges && !Acknowledge(stream, call[2], id))) call.Reply.Integer(Missing);
            else if (rule == ReferenceRule.OnlyAcknowledged && FirstReferenced(stream, id) == id) call.Reply.Integer(Referenced);
            else
            {
                if (rule == ReferenceRule.Delete)
                    foreach (var entry in stream.Groups) new ConsumerGroup(stream, entry).RemovePending(id);
                call.Reply.Integer(stream.Delete(id) || acknowledges ? Deleted : Missing);
            }
        }

        if (stream.Length < before) call.Keys.Notify(KeyEvent.Stream, "xdel"u8, call[1]);
    }

    /// <summary>Removes up to that many of the oldest entries, all below the rank <paramref name="end"/>. Returns how many.</summary>
    public static long Trim(ref StoredStream stream, long count, long end, ReferenceRule? rule)
    {
        if (rule == ReferenceRule.OnlyAcknowledged) return TrimAcknowledged(ref stream, count, end);
        if (rule == ReferenceRule.Delete) RemovePending(stream, stream.FirstId, StoredStream.IdOf(stream.Entries.At(count - 1)));
        stream.Remove(0, count);
        return count;
    }

    /// <summary>Removes the runs between pending entries, so it never visits those that a group has yet to read.</summary>
    private static long TrimAcknowledged(ref StoredStream stream, long count, long end)
    {
        foreach (var entry in stream.Groups) end = Math.Min(end, stream.CountUpTo(new ConsumerGroup(stream, entry).LastId));
        long removed = 0;
        for (long kept = 0; removed < count && kept + removed < end;)
        {
            var referenced = FirstReferenced(stream, StoredStream.IdOf(stream.Entries.At(kept)));
            long run = Math.Min(referenced is { } id ? stream.CountBelow(id) : end, end - removed) - kept;
            run = Math.Min(run, count - removed);
            if (run == 0) kept++;
            else stream.Remove(kept, run);
            removed += run;
        }

        return removed;
    }

    /// <summary>The lowest ID from that one on that some group has not read, or not acknowledged.</summary>
    private static StreamId? FirstReferenced(StoredStream stream, StreamId from)
    {
        StreamId? first = null;
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            if (group.LastId < from) return from;
            if (group.PendingBetween(from, first ?? StreamId.Max) is { Count: > 0 } pending) first = pending.IdAt(0);
        }

        return first;
    }

    /// <summary>As in Redis, an entry that was deleted earlier stays pending.</summary>
    private static void RemovePending(StoredStream stream, StreamId first, StreamId last)
    {
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            var pending = group.PendingBetween(first, last);
            if (stream.MaxDeletedId < first && pending.Count > group.Consumers.Count)
            {
                group.RemovePending(first, last);
                continue;
            }

            for (long i = pending.Count - 1; i >= 0; i--)
                if (pending.IdAt(i) is var id && stream.TryFind(id, out _)) group.RemovePending(id);
        }
    }

    private static bool Acknowledge(StoredStream stream, ReadOnlySpan<byte> name, StreamId id) =>
        ConsumerGroup.TryFind(stream, name, out var group) && group.RemovePending(id);

    private static bool TryParse(ref CommandCall call, int from, out ReferenceRule? rule, out int first, out int end)
    {
        (rule, first, end) = (null, 0, 0);
        for (int i = from; i < call.Count; i = Math.Max(i + 1, end))
        {
            if (rule is null && RuleAt(call, i) is { } given) rule = given;
            else if (!call.HasOption(i, "IDS"u8)) return call.FailSyntax();
            else if (!StrictInteger.TryParse(call[i + 1], out long count) || count < 1)
                return call.Fail("ERR Number of IDs must be a positive integer"u8);
            else if (count > call.Count - i - 2) return call.Fail("ERR The `numids` parameter must match the number of arguments"u8);
            else (first, end) = (i + 2, i + 2 + (int)count);
        }

        return first > 0 || call.Fail("ERR IDS option is required"u8);
    }
}
