using System.Globalization;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER REPLSLOT manages replication slots. CREATE, ADVANCE and DROP are routed like writes. LIST reads the local replicas.
/// </summary>
internal static class ReplicationSlotCommands
{
    private const string Usage =
        "ERR expected CLUSTER REPLSLOT CREATE shard name [ARCHIVER | CONSUMER] [FROM lsn] [MAXRECORDS n] [MAXBYTES n] [MAXIDLE seconds], "
        + "ADVANCE shard name lsn [NOW], DROP shard name, or LIST [shard]";

    public static void Execute(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count is 3 or 4 && arguments.Is(2, "LIST"u8)) List(router, arguments);
        else if (arguments.Count >= 5 && arguments.Is(2, "CREATE"u8)) Create(router, arguments);
        else if (arguments.Count >= 6 && arguments.Is(2, "ADVANCE"u8)) Advance(router, arguments);
        else if (arguments.Count == 5 && arguments.Is(2, "DROP"u8)) Ask(router, arguments, SlotCommand.Drop());
        else router.Fail(Usage);
    }

    private static void Advance(CommandRouter router, CommandArguments arguments)
    {
        bool now = arguments.Count == 7 && arguments.Is(6, "NOW"u8);
        if (!TryNumber(arguments, 5, out long through) || (arguments.Count > 6 && !now)) router.Fail(Usage);
        else Ask(router, arguments, SlotCommand.Advance(through, now));
    }

    private static void Create(CommandRouter router, CommandArguments arguments)
    {
        bool archiver = false;
        long from = 0, records = 0, bytes = 0, idle = 0;
        bool isValid = true;
        for (int i = 5; i < arguments.Count && isValid; i++)
        {
            if (arguments.Is(i, "ARCHIVER"u8)) archiver = true;
            else if (arguments.Is(i, "CONSUMER"u8)) archiver = false;
            else if (arguments.Is(i, "FROM"u8)) isValid = TryNumber(arguments, ++i, out from);
            else if (arguments.Is(i, "MAXRECORDS"u8)) isValid = TryNumber(arguments, ++i, out records);
            else if (arguments.Is(i, "MAXBYTES"u8)) isValid = TryNumber(arguments, ++i, out bytes);
            else if (arguments.Is(i, "MAXIDLE"u8)) isValid = TryNumber(arguments, ++i, out idle) && idle < int.MaxValue;
            else isValid = false;
        }

        if (!isValid)
        {
            router.Fail(Usage);
            return;
        }

        Ask(router, arguments, SlotCommand.Create(archiver, from, records, bytes, TimeSpan.FromSeconds(idle)));
    }

    private static bool TryNumber(CommandArguments arguments, int index, out long value)
    {
        value = 0;
        return index < arguments.Count && long.TryParse(arguments.Text(index), NumberStyles.None, CultureInfo.InvariantCulture, out value);
    }

    private static void Ask(CommandRouter router, CommandArguments arguments, SlotCommand command)
    {
        if (!ClusterAdministration.TryShard(router, arguments.Text(3), out int shard)) return;
        if (command.Kind != SlotCommandKind.Create && router.Backend!.RefusalOfRelease(arguments.Text(4)) is { } harm)
        {
            router.Fail($"ERR {harm}");
            return;
        }

        Span<byte> value = stackalloc byte[command.Bytes];
        command.Write(value);
        int batch = router.Round.NewBatch(shard, readOnly: false, router.Session.Policy);
        router.Round.Plan.AddSingle(batch, router.Round.Batch(batch).Add(CommandKind.ReplicationSlot, arguments[4], value));
    }

    /// <summary>Replies with one map per slot, with the fields of /api/slots.</summary>
    private static void List(CommandRouter router, CommandArguments arguments)
    {
        int only = -1;
        if (arguments.Count == 4 && !ClusterAdministration.TryShard(router, arguments.Text(3), out only)) return;
        if (router.Backend is not { } backend)
        {
            router.Fail(router.Services.Loading);
            return;
        }

        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        var slots = new List<(int Shard, SlotStatus Standing)>();
        foreach (int shard in backend.Router.Map.Running)
            if (only < 0 || shard == only)
                foreach (var standing in backend.Directory[shard].Slots.Slots) slots.Add((shard, standing));
        output.ArrayHeader(slots.Count);
        foreach (var (shard, standing) in slots) Write(ref output, shard, standing);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    private static void Write(ref RespOutput output, int shard, SlotStatus standing)
    {
        var slot = standing.Slot;
        output.MapHeader(10);
        Field(ref output, "shard", shard);
        Field(ref output, "name", slot.Name);
        Field(ref output, "kind", SlotLabels.Of(slot.Kind));
        Field(ref output, "state", SlotLabels.Of(standing.State));
        Field(ref output, "restart-lsn", slot.Restart.Value);
        Field(ref output, "confirmed-lsn", slot.Confirmed.Flushed.Value);
        Field(ref output, "retained-bytes", standing.RetainedBytes);
        Field(ref output, "bytes-before-loss", standing.BytesBeforeLoss);
        Field(ref output, "last-seen-us", slot.LastSeen);
        Field(ref output, "lost-because", SlotLabels.Of(slot.Invalidation));
    }

    private static void Field(ref RespOutput output, string name, long value)
    {
        output.Bulk(name);
        output.Integer(value);
    }

    private static void Field(ref RespOutput output, string name, string value)
    {
        output.Bulk(name);
        output.Bulk(value);
    }
}
