namespace Cluster.Commands.Streams;

/// <summary>
/// XINFO: describes a stream, its groups or their consumers. The fields of Redis 8 appear only where their commands have been used, because
/// some client libraries, such as go-redis before 9.18, fail on a field that they do not know.
/// </summary>
internal static class StreamInfoCommand
{
    private const long DefaultCount = 10;
    private const int ProducerFields = 6;

    private static readonly SubcommandHandlers Handlers = new("xinfo", ("stream", Stream), ("groups", Groups), ("consumers", Consumers));

    public static readonly DataCommand Command = new(
        "xinfo", -2, CommandTraits.ReadOnly, new KeyPositions(2, 2), "subcommand key [argument ...]",
        "Describes a stream, its groups or their consumers.", Handlers.Run);

    /// <summary>The option that a node adds for a library that expects the fields of Redis 8 for every stream.</summary>
    private static ReadOnlySpan<byte> AllFields => "ALLFIELDS"u8;

    /// <summary>Leaves the other forms of the command as they are.</summary>
    public static CommandArguments WithAllFields(CommandArguments arguments)
    {
        if (arguments.Count != 3 || !arguments.Is(1, "STREAM"u8)) return arguments;
        var longer = new ArgumentList();
        for (int i = 0; i < arguments.Count; i++) longer.Add(arguments[i]);
        longer.Add(AllFields);
        return longer.Arguments;
    }

    private static void Stream(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        long most = DefaultCount;
        if (call.Count == 3) WriteBrief(ref call.Reply, stream, stream.HasProducers);
        else if (call.Count == 4 && call.Is(3, AllFields)) WriteBrief(ref call.Reply, stream, withProducers: true);
        else if (!call.Is(3, "FULL"u8) || (call.Count != 4 && !(call.Count == 6 && call.Is(4, "COUNT"u8))))
            SubcommandHandlers.FailSyntax(ref call);
        else if (call.Count == 4 || call.TryInteger(5, out most))
            WriteFull(ref call.Reply, stream, most switch { < 0 => DefaultCount, 0 => long.MaxValue, _ => most });
    }

    private static void Groups(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        ref var reply = ref call.Reply;
        reply.ArrayHeader(stream.Groups.Count);
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            reply.MapHeader(6);
            Field(ref reply, "name"u8, group.Name);
            Field(ref reply, "consumers"u8, group.Consumers.Count);
            Field(ref reply, "pending"u8, group.Pending.Count);
            WritePosition(ref reply, group);
        }
    }

    private static void Consumers(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[3], out var group))
        {
            call.FailNoGroupInKey();
            return;
        }

        ref var reply = ref call.Reply;
        long now = call.Keys.NowMillis;
        reply.ArrayHeader(group.Consumers.Count);
        foreach (var entry in group.Consumers)
        {
            var consumer = Consumer.Of(entry);
            reply.MapHeader(4);
            Field(ref reply, "name"u8, OwnedRange.NameOf(entry));
            Field(ref reply, "pending"u8, group.PendingOf(consumer).Count);
            Field(ref reply, "idle"u8, Math.Max(0, now - call.Keys.Polls.SeenAt(stream.Name, consumer)));
            Field(ref reply, "inactive"u8, consumer.ActiveAt == Consumer.Never ? Consumer.Never : Math.Max(0, now - consumer.ActiveAt));
        }
    }

    private static bool TryOpen(ref CommandCall call, out StoredStream stream) => StoredStream.TryOpenExisting(ref call, 2, out stream);

    private static void WriteBrief(ref RespOutput reply, StoredStream stream, bool withProducers)
    {
        reply.MapHeader(10 + (withProducers ? ProducerFields : 0));
        WriteCounters(ref reply, stream, withProducers);
        Field(ref reply, "groups"u8, stream.Groups.Count);
        reply.Bulk("first-entry"u8);
        if (stream.Length == 0) reply.Nil();
        else StoredStream.WriteEntry(ref reply, stream.Entries.At(0));
        reply.Bulk("last-entry"u8);
        if (stream.Length == 0) reply.Nil();
        else StoredStream.WriteEntry(ref reply, stream.Entries.At(stream.Length - 1));
    }

    private static void WriteFull(ref RespOutput reply, StoredStream stream, long most)
    {
        reply.MapHeader(9 + (stream.HasProducers ? ProducerFields : 0));
        WriteCounters(ref reply, stream, stream.HasProducers);
        reply.Bulk("entries"u8);
        stream.WriteEntries(ref reply, 0, Math.Min(most, stream.Length));
        reply.Bulk("groups"u8);
        reply.ArrayHeader(stream.Groups.Count);
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            long released = group.Order.Released.Count;
            bool showsReleased = released > 0 || group.IsOrdered;
            reply.MapHeader(showsReleased ? 8 : 7);
            Field(ref reply, "name"u8, group.Name);
            WritePosition(ref reply, group);
            Field(ref reply, "pel-count"u8, group.Pending.Count);
            if (showsReleased) Field(ref reply, "nacked-count"u8, released);
            WritePending(ref reply, group, group.Pending, most, withOwner: true);
            reply.Bulk("consumers"u8);
            reply.ArrayHeader(group.Consumers.Count);
            foreach (var member in group.Consumers)
            {
                var consumer = Consumer.Of(member);
                reply.MapHeader(5);
                Field(ref reply, "name"u8, OwnedRange.NameOf(member));
                Field(ref reply, "seen-time"u8, stream.Keys.Polls.SeenAt(stream.Name, consumer));
                Field(ref reply, "active-time"u8, consumer.ActiveAt);
                Field(ref reply, "pel-count"u8, group.PendingOf(consumer).Count);
                WritePending(ref reply, group, group.PendingOf(consumer), most, withOwner: false);
            }
        }
    }

    private static void WriteCounters(ref RespOutput reply, StoredStream stream, bool withProducers)
    {
        Field(ref reply, "length"u8, stream.Length);
        // Clients expect these two. They describe the blocks, as if all hung under one root.
        Field(ref reply, "radix-tree-keys"u8, stream.Blocks);
        Field(ref reply, "radix-tree-nodes"u8, stream.Blocks + 1);
        Field(ref reply, "last-generated-id"u8, stream.LastId);
        Field(ref reply, "max-deleted-entry-id"u8, stream.MaxDeletedId);
        Field(ref reply, "entries-added"u8, stream.EntriesAdded);
        Field(ref reply, "recorded-first-entry-id"u8, stream.FirstId);
        if (!withProducers) return;
        var ids = new IdempotentIds(stream);
        Field(ref reply, "idmp-duration"u8, stream.Producers.Seconds);
        Field(ref reply, "idmp-maxsize"u8, stream.Producers.IdsMax);
        Field(ref reply, "pids-tracked"u8, ids.CountProducers());
        Field(ref reply, "iids-tracked"u8, ids.Count);
        Field(ref reply, "iids-added"u8, stream.Producers.Added);
        Field(ref reply, "iids-duplicates"u8, stream.Producers.Duplicates);
    }

    private static void WritePosition(ref RespOutput reply, scoped ConsumerGroup group)
    {
        Field(ref reply, "last-delivered-id"u8, group.LastId);
        Field(ref reply, "entries-read"u8, group.EntriesRead == StoredStream.Unknown ? default(long?) : group.EntriesRead);
        Field(ref reply, "lag"u8, group.Lag);
    }

    private static void WritePending(ref RespOutput reply, scoped ConsumerGroup group, OwnedRange range, long most, bool withOwner)
    {
        reply.Bulk("pending"u8);
        reply.ArrayHeader(range.Take(most).Count);
        foreach (var entry in range.Take(most))
        {
            var id = OwnedRange.IdOf(entry);
            var pending = group.GetPending(id);
            reply.ArrayHeader(withOwner ? 4 : 3);
            id.WriteTo(ref reply);
            if (withOwner) reply.Bulk(group.OwnerOf(pending));
            reply.Integer(pending.DeliveredAt);
            reply.Integer(pending.Deliveries);
        }
    }

    private static void Field(ref RespOutput reply, scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value)
    {
        reply.Bulk(name);
        reply.Bulk(value);
    }

    private static void Field(ref RespOutput reply, scoped ReadOnlySpan<byte> name, StreamId value)
    {
        reply.Bulk(name);
        value.WriteTo(ref reply);
    }

    private static void Field(ref RespOutput reply, scoped ReadOnlySpan<byte> name, long? value)
    {
        reply.Bulk(name);
        if (value is { } known) reply.Integer(known);
        else reply.Nil();
    }
}
