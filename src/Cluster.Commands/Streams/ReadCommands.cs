using Cluster.Commands.Collections;
using Cluster.Storage.Levels;
using static Cluster.Commands.Table.CommandTraits;

namespace Cluster.Commands.Streams;

/// <summary>XREAD and XREADGROUP.</summary>
internal static class ReadCommands
{
    private const string Streams = "STREAMS key [key ...] id [id ...]";

    private static readonly KeyPositions AfterStreams = new(0, 0, 0, Finder: ReadOptions.FindKeys);

    public static readonly DataCommand[] All =
    [
        new("xread", -4, ReadOnly | Blocking, AfterStreams, $"[COUNT count] [BLOCK milliseconds] {Streams}",
            "Returns the entries of streams after the given IDs, or waits for some.", (ref call) => Read(ref call, inGroup: false)),
        new("xreadgroup", -7, Write | Blocking | Moves, AfterStreams,
            $"GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] {Streams}",
            "Delivers new entries to a consumer of a group, or its pending ones again.", (ref call) => Read(ref call, inGroup: true)),
    ];

    private static void Read(ref CommandCall call, bool inGroup)
    {
        var options = default(ReadOptions);
        if (!options.TryParse(ref call, inGroup)) return;
        if (options.MinIdle is not null) call.Keys.Require(Feature.StreamOptions, "XREADGROUP with CLAIM");
        int end = options.FirstKey + options.Keys;
        for (int key = options.FirstKey; key < end; key++)
            if (!TryCheck(ref call, options, key)) return;

        int mark = call.BeginArray(), served = 0;
        long idleIn = long.MaxValue;
        for (int key = options.FirstKey; key < end; key++)
            served += (inGroup ? ServeGroup(ref call, options, key, ref idleIn) : Serve(ref call, options, key)) ? 1 : 0;
        if (served > 0) call.EndArray(mark, served, call.Reply.Protocol == 3 ? '%' : '*');
        else if (!options.Waits) call.Reply.NilArray();
        else if (!inGroup) call.WaitToRead(options.FirstKey, options.Keys);
        else
        {
            ClaimTerms? claim = options.MinIdle is { } minIdle ? new ClaimTerms(minIdle, idleIn) : null;
            call.WaitInGroup(options.Group, options.FirstKey, options.Keys, options.Count, claim);
        }
    }

    /// <summary>Checks one stream and its ID.</summary>
    private static bool TryCheck(ref CommandCall call, ReadOptions options, int key)
    {
        if (!StoredStream.TryOpen(ref call, key, out var stream)) return false;
        bool inGroup = options.Group > 0;
        if (inGroup && !ConsumerGroup.TryFind(stream, call[options.Group], out _))
            return call.FailNoGroup(key, options.Group, " in XREADGROUP with GROUP option");
        return call[key + options.Keys] switch
        {
            [((byte)'$' or (byte)'+') and var sign] => !inGroup || call.Fail(
                $"ERR The {(char)sign} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
                + $"specifying a proper ID, or use the > ID to get new messages. The {(char)sign} ID would just return an empty result "
                + "set."),
            [(byte)'>'] => inGroup || call.Fail(
                "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."u8),
            _ => call.TryId(key + options.Keys, out _),
        };
    }

    /// <summary>Returns false if the stream has no part in the reply.</summary>
    private static bool Serve(ref CommandCall call, ReadOptions options, int key)
    {
        var stream = Reopen(ref call, key);
        int id = key + options.Keys;
        bool wantsLast = call.Is(id, "+"u8);
        if (wantsLast ? stream.Length == 0 : call.Is(id, "$"u8))
        {
            call.RetryWith(id, stream.LastId.Format(stackalloc byte[StreamId.FormattedBytesMax]));
            return false;
        }

        long start = wantsLast ? stream.Length - 1 : stream.CountUpTo(call.IdAt(id));
        if (start == stream.Length) return false;
        WriteKey(ref call, key);
        stream.WriteEntries(ref call.Reply, start, Math.Min(options.Count, stream.Length - start));
        return true;
    }

    /// <inheritdoc cref="Serve"/>
    /// <param name="idleIn">Is lowered to the ms after which CLAIM may find an entry in this stream.</param>
    private static bool ServeGroup(ref CommandCall call, ReadOptions options, int key, scoped ref long idleIn)
    {
        var stream = Reopen(ref call, key);
        ConsumerGroup.TryFind(stream, call[options.Group], out var group);
        var name = call[options.Group + 1];
        var consumer = group.OpenConsumer(ref stream, name, call[key]);
        var after = call.Is(key + options.Keys, ">"u8) ? StreamId.Max : call.IdAt(key + options.Keys);
        if (after != StreamId.Max)
        {
            group.Touch(name, consumer, isActive: false);
            WriteKey(ref call, key);
            DeliverAgain(ref call, stream, group, group.PendingOf(consumer, after.Next, StreamId.Max).Take(options.Count));
            return true;
        }

        Span<StreamId> idle = default;
        if (options.MinIdle is { } minIdle)
        {
            group.BeginOrder();
            idle = group.Order.FindIdle(minIdle, options.Count, out long nextIn);
            idleIn = Math.Min(idleIn, nextIn);
        }

        long start = stream.CountUpTo(group.LastId), count = Math.Min(options.Count - idle.Length, stream.Length - start);
        if (count > 0 && !call.MayDeliver(key, options.Group, spare: stream.Length - start - count)) count = 0;
        group.Touch(name, consumer, isActive: !idle.IsEmpty || (count > 0 && !options.NeedsNoAck));
        if (idle.Length + count == 0) return false;
        WriteKey(ref call, key);
        call.Reply.ArrayHeader(idle.Length + count);
        Claim(ref call, stream, group, consumer, idle);
        var pending = new PendingEntry(consumer.Number, call.Keys.NowMillis, Deliveries: 1);
        for (var entries = stream.Entries.Read(start, count); entries.MoveNext();)
        {
            if (options.MinIdle is null) StoredStream.WriteEntry(ref call.Reply, entries.Current);
            else WriteWithHistory(ref call.Reply, entries.Current, idle: 0, deliveries: 0);
            group.Advance(StoredStream.IdOf(entries.Current), isFirstEntry: entries.Rank == 0);
            if (!options.NeedsNoAck) group.SetPending(group.LastId, pending);
        }

        if (count > 0) group.Save();
        return true;
    }

    /// <summary>The entries stay pending even with NOACK.</summary>
    private static void Claim(
        ref CommandCall call, StoredStream stream, scoped ConsumerGroup group, Consumer consumer, scoped ReadOnlySpan<StreamId> ids)
    {
        long now = call.Keys.NowMillis;
        foreach (var id in ids)
        {
            var pending = group.GetPending(id);
            stream.TryFind(id, out var entry);
            WriteWithHistory(ref call.Reply, entry, pending.IdleAt(now), pending.Deliveries);
            group.SetPending(id, new PendingEntry(consumer.Number, now, pending.NextDeliveries));
        }
    }

    private static void WriteWithHistory(ref RespOutput reply, scoped Entry entry, long idle, long deliveries)
    {
        StoredStream.WriteEntry(ref reply, entry, further: 2);
        reply.Integer(idle);
        reply.Integer(deliveries);
    }

    /// <summary>An entry that was deleted meanwhile has a nil array for its fields.</summary>
    private static void DeliverAgain(ref CommandCall call, StoredStream stream, scoped ConsumerGroup group, OwnedRange owned)
    {
        call.Reply.ArrayHeader(owned.Count);
        foreach (var id in owned.CopyIds(call.Keys))
        {
            if (stream.TryFind(id, out var entry))
            {
                StoredStream.WriteEntry(ref call.Reply, entry);
                var pending = group.GetPending(id);
                group.SetPending(id, pending with { DeliveredAt = call.Keys.NowMillis, Deliveries = pending.NextDeliveries });
                continue;
            }

            call.Reply.ArrayHeader(2);
            id.WriteTo(ref call.Reply);
            call.Reply.NilArray();
        }
    }

    private static StoredStream Reopen(ref CommandCall call, int key) => new(call.Keys, call.Keys.Open(call[key], KeyType.Stream)!);

    private static void WriteKey(ref CommandCall call, int key)
    {
        if (call.Reply.Protocol == 2) call.Reply.ArrayHeader(2);
        call.Reply.Bulk(call[key]);
    }
}
