using Cluster.Storage.Levels;

namespace Cluster.Commands.Streams;

/// <summary>XNACK: takes pending entries from their consumers, so that any other may claim them at once.</summary>
internal static class ReleaseCommand
{
    public static readonly DataCommand Command = new(
        "xnack", -7, CommandTraits.FastWrite | CommandTraits.Moves, KeyPositions.OneKey,
        "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
        "Releases pending entries for other consumers.", Release);

    private record struct Options(int FirstId, int EndOfIds, long? Deliveries, bool Forces);

    private static void Release(ref CommandCall call)
    {
        call.Keys.Require(Feature.StreamOptions, "XNACK");
        if (!StoredStream.TryOpen(ref call, 1, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[2], out var group))
        {
            call.FailNoGroup(1, 2);
            return;
        }

        if (!TryParse(ref call, out var options)) return;
        long released = 0;
        for (int i = options.FirstId; i < options.EndOfIds; i++)
        {
            var id = call.IdAt(i);
            if (!group.TryFindPending(id, out var pending) && !(options.Forces && stream.TryFind(id, out _))) continue;
            group.SetPending(id, PendingEntry.Released(options.Deliveries ?? DeliveriesAfter(call, pending.Deliveries)));
            released++;
        }

        call.Reply.Integer(released);
    }

    private static long DeliveriesAfter(in CommandCall call, long deliveries) =>
        call.Is(3, "FATAL"u8) ? long.MaxValue : call.Is(3, "SILENT"u8) ? Math.Max(0, deliveries - 1) : deliveries;

    private static bool TryParse(ref CommandCall call, out Options options)
    {
        options = default;
        if (!call.Is(3, "SILENT"u8) && !call.Is(3, "FAIL"u8) && !call.Is(3, "FATAL"u8))
            return call.Fail("ERR mode must be SILENT, FAIL, or FATAL"u8);
        for (int i = 4; i < call.Count; i++)
        {
            if (call.Is(i, "FORCE"u8)) options.Forces = true;
            else if (call.HasOption(i, "RETRYCOUNT"u8))
            {
                if (!call.TryInteger(++i, out long count)) return false;
                if (count < 0) return call.Fail("ERR Invalid RETRYCOUNT value, must be >= 0"u8);
                options.Deliveries = count;
            }
            else if (!call.HasOption(i, "IDS"u8)) return call.Fail($"ERR Unrecognized XNACK option '{call.Arguments.Text(i)}'");
            else if (!StrictInteger.TryParse(call[++i], out long ids) || ids < 1)
                return call.Fail("ERR numids must be a positive integer"u8);
            else if (ids > call.Count - i - 1) return call.Fail("ERR number of IDs doesn't match numids"u8);
            else
            {
                options.FirstId = i + 1;
                i += (int)ids;
                options.EndOfIds = i + 1;
            }
        }

        if (options.FirstId == 0) return call.Fail("ERR syntax error, expected IDS keyword"u8);
        call.Keys.Spend(call.Count);
        for (int i = options.FirstId; i < options.EndOfIds; i++)
            if (!call.TryId(i, out _)) return false;
        return true;
    }
}
