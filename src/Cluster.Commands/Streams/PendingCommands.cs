using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Streams;

/// <summary>The commands on the pending entries of a consumer group.</summary>
internal static class PendingCommands
{
    /// <summary>XAUTOCLAIM looks at no more than this many pending entries for each one that it may claim.</summary>
    private const int AttemptsPerClaim = 10;

    public static readonly DataCommand[] All =
    [
        new("xack", -4, FastWrite | Combinable | Removes, OneKey, "key group id [id ...]", "Acknowledges pending entries of a group.",
            Acknowledge),
        new("xpending", -3, ReadOnly, OneKey, "key group [[IDLE min-idle-time] start end count [consumer]]",
            "Summarizes or lists the pending entries of a group.", Pending),
        new("xclaim", -6, FastWrite | Moves, OneKey,
            "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] "
            + "[LASTID lastid]", "Moves pending entries to a consumer.", Claim),
        new("xautoclaim", -6, FastWrite | Moves, OneKey, "key group consumer min-idle-time start [COUNT count] [JUSTID]",
            "Finds idle pending entries and moves them to a consumer.", AutoClaim),
    ];

    private static void Acknowledge(ref CommandCall call)
    {
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        long acknowledged = 0;
        if (ConsumerGroup.TryFind(stream, call[2], out var group))
        {
            if (!call.TryIds(3)) return;
            for (int i = 3; i < call.Count; i++) acknowledged += group.RemovePending(call.IdAt(i)) ? 1 : 0;
        }

        call.Reply.Integer(acknowledged);
    }

    private static void Pending(ref CommandCall call)
    {
        if (call.Count > 3) ListPending(ref call);
        else if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        else if (ConsumerGroup.TryFind(stream, call[2], out var group)) Summarize(ref call, group);
        else call.FailNoGroup(1, 2);
    }

    private static void Summarize(ref CommandCall call, scoped ConsumerGroup group)
    {
        var pending = group.Pending;
        call.Reply.ArrayHeader(4);
        call.Reply.Integer(pending.Count);
        if (pending.Count == 0)
        {
            call.Reply.Nil();
            call.Reply.Nil();
            call.Reply.NilArray();
            return;
        }

        pending.IdAt(0).WriteTo(ref call.Reply);
        pending.IdAt(pending.Count - 1).WriteTo(ref call.Reply);
        int mark = call.BeginArray();
        long owners = 0;
        foreach (var entry in group.Consumers)
        {
            long count = group.PendingOf(Consumer.Of(entry)).Count;
            if (count == 0) continue;
            call.Reply.ArrayHeader(2);
            call.Reply.Bulk(OwnedRange.NameOf(entry));
            call.Reply.Bulk(count);
            owners++;
        }

        call.EndArray(mark, owners);
    }

    private static void ListPending(ref CommandCall call)
    {
        long minIdle = 0;
        int at = call.Is(3, "IDLE"u8) ? 5 : 3;
        if (call.Count is >= 6 and <= 9 && at == 5 && !call.TryInteger(4, out minIdle)) return;
        if (call.Count < at + 3 || call.Count > 9)
        {
            call.FailSyntax();
            return;
        }

        if (!call.TryInteger(at + 2, out long most) || !call.TryStart(at, out var first) || !call.TryEnd(at + 1, out var last)) return;
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[2], out var group))
        {
            call.FailNoGroup(1, 2);
            return;
        }

        bool byConsumer = at + 3 < call.Count;
        if (!byConsumer) WritePending(ref call, group, group.PendingBetween(first, last), minIdle, most);
        else if (!group.TryFindConsumer(call[at + 3], out var consumer)) call.Reply.ArrayHeader(0);
        else WritePending(ref call, group, group.PendingOf(consumer, first, last), minIdle, most);
    }

    private static void WritePending(ref CommandCall call, scoped ConsumerGroup group, OwnedRange range, long minIdle, long most)
    {
        int mark = call.BeginArray();
        long count = 0, now = call.Keys.NowMillis;
        foreach (var entry in range)
        {
            if (count >= most) break;
            var id = OwnedRange.IdOf(entry);
            var pending = entry.ValueLength > 0 ? PendingEntry.Of(entry) : group.GetPending(id);
            if (!pending.IsIdleFor(minIdle, now)) continue;
            call.Reply.ArrayHeader(4);
            id.WriteTo(ref call.Reply);
            call.Reply.Bulk(group.OwnerOf(pending));
            call.Reply.Integer(pending.IsReleased ? -1 : pending.IdleAt(now));
            call.Reply.Integer(pending.Deliveries);
            count++;
        }

        call.EndArray(mark, count);
    }

    private static void Claim(ref CommandCall call)
    {
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[2], out var group))
        {
            call.FailNoGroup(1, 2);
            return;
        }

        if (!call.TryInteger(4, out long minIdle, "ERR Invalid min-idle-time argument for XCLAIM"u8)) return;
        int end = 5;
        while (end < call.Count && StreamId.TryParse(call[end], out _)) end++;
        long now = call.Keys.NowMillis, claimed = 0;
        var options = new ClaimOptions(now);
        if (!options.TryParse(ref call, end)) return;
        if (options.LastId > group.LastId)
        {
            group.LastId = options.LastId;
            group.Save();
        }

        var consumer = group.OpenConsumer(ref stream, call[3], call[1]);
        int mark = call.BeginArray();
        for (int i = 5; i < end; i++)
        {
            var id = call.IdAt(i);
            if (!stream.TryFind(id, out _)) group.RemovePending(id);
            else if (group.TryFindPending(id, out var pending) ? pending.IsIdleFor(minIdle, now) : options.Forces)
            {
                Transfer(ref call, stream, group, id, consumer, options);
                claimed++;
            }
        }

        group.Touch(call[3], consumer, isActive: claimed > 0);
        call.EndArray(mark, claimed);
    }

    private static void AutoClaim(ref CommandCall call)
    {
        var options = new ClaimOptions(call.Keys.NowMillis);
        if (!call.TryInteger(4, out long minIdle, "ERR Invalid min-idle-time argument for XAUTOCLAIM"u8)) return;
        if (!call.TryStart(5, out var first) || !options.TryParseAuto(ref call, out long most)) return;
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[2], out var group))
        {
            call.FailNoGroup(1, 2);
            return;
        }

        // The IDs are collected first: the cursor comes first in the reply, and the tree must not change while it is read.
        var (idle, deleted) = (call.Keys.RentBuffer(), call.Keys.RentBuffer());
        var cursor = StreamId.Zero;
        long attempts = most * AttemptsPerClaim, now = call.Keys.NowMillis;
        foreach (var entry in group.PendingBetween(first, StreamId.Max))
        {
            var id = OwnedRange.IdOf(entry);
            if (most == 0 || attempts-- == 0)
            {
                cursor = id;
                break;
            }

            bool exists = stream.TryFind(id, out _);
            if (exists && !PendingEntry.Of(entry).IsIdleFor(minIdle, now)) continue;
            id.AppendTo(exists ? idle : deleted);
            most--;
        }

        var consumer = group.OpenConsumer(ref stream, call[3], call[1]);
        group.Touch(call[3], consumer, isActive: idle.Length > 0);
        call.Reply.ArrayHeader(3);
        cursor.WriteTo(ref call.Reply);
        call.Reply.ArrayHeader(StreamId.AllIn(idle).Length);
        foreach (var id in StreamId.AllIn(idle)) Transfer(ref call, stream, group, id, consumer, options);
        call.Reply.ArrayHeader(StreamId.AllIn(deleted).Length);
        foreach (var id in StreamId.AllIn(deleted))
        {
            group.RemovePending(id);
            id.WriteTo(ref call.Reply);
        }
    }

    /// <summary>Gives an entry of the stream to the consumer, and writes it. One that was not pending counts as delivered once.</summary>
    private static void Transfer(
        ref CommandCall call, StoredStream stream, scoped ConsumerGroup group, StreamId id, Consumer consumer, ClaimOptions options)
    {
        if (!group.TryFindPending(id, out var old)) old = old with { Deliveries = 1 };
        long deliveries = options.OnlyIds ? old.Deliveries : old.NextDeliveries;
        group.SetPending(id, new PendingEntry(consumer.Number, options.DeliveredAt, options.Deliveries ?? deliveries));
        if (!options.OnlyIds && stream.TryFind(id, out var entry)) StoredStream.WriteEntry(ref call.Reply, entry);
        else id.WriteTo(ref call.Reply);
    }
}
