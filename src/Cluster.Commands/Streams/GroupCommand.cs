namespace Cluster.Commands.Streams;

/// <summary>XGROUP: creates and removes consumer groups and their consumers.</summary>
internal static class GroupCommand
{
    private static readonly SubcommandHandlers Handlers = new(
        "xgroup", ("create", Create), ("setid", SetId), ("destroy", Destroy), ("createconsumer", CreateConsumer),
        ("delconsumer", DeleteConsumer));

    public static readonly DataCommand Command = new(
        "xgroup", -2, CommandTraits.Write, new KeyPositions(2, 2), "subcommand key group [argument ...]",
        "Manages the consumer groups of a stream.", Handlers.Run);

    private static void Create(ref CommandCall call)
    {
        if (!TryOptions(ref call, out bool makesStream, out long entriesRead) || !TryOpen(ref call, out var stream, makesStream)) return;
        var id = stream.LastId;
        if (call.Count > 8) SubcommandHandlers.FailSyntax(ref call);
        else if (!call.Is(4, "$"u8) && !call.TryId(4, out id)) return;
        else if (ConsumerGroup.TryFind(stream, call[3], out _)) call.Fail("BUSYGROUP Consumer Group name already exists"u8);
        else
        {
            ConsumerGroup.Create(ref stream, call[3], id, entriesRead);
            call.Keys.Notify(KeyEvent.Stream, "xgroup-create"u8, call[2]);
            call.Reply.Ok();
        }
    }

    private static void SetId(ref CommandCall call)
    {
        if (!TryOptions(ref call, out _, out long entriesRead) || !TryOpen(ref call, out var stream)) return;
        var id = stream.LastId;
        if (!ConsumerGroup.TryFind(stream, call[3], out var group)) call.FailNoGroupInKey();
        else if (call.Count > 7) SubcommandHandlers.FailSyntax(ref call);
        else if (call.Is(4, "$"u8) || call.TryBound(4, out id))
        {
            (group.LastId, group.EntriesRead) = (id, entriesRead);
            group.Save();
            call.Keys.Notify(KeyEvent.Stream, "xgroup-setid"u8, call[2]);
            call.Reply.Ok();
        }
    }

    private static void Destroy(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        bool exists = ConsumerGroup.TryFind(stream, call[3], out var group);
        if (exists)
        {
            group.Destroy();
            call.Keys.Notify(KeyEvent.Stream, "xgroup-destroy"u8, call[2]);
        }

        call.Reply.Integer(exists ? 1 : 0);
    }

    private static void CreateConsumer(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[3], out var group)) call.FailNoGroupInKey();
        else if (group.TryFindConsumer(call[4], out _)) call.Reply.Integer(0);
        else
        {
            group.OpenConsumer(ref stream, call[4], call[2]);
            call.Reply.Integer(1);
        }
    }

    private static void DeleteConsumer(ref CommandCall call)
    {
        if (!TryOpen(ref call, out var stream)) return;
        if (!ConsumerGroup.TryFind(stream, call[3], out var group)) call.FailNoGroupInKey();
        else if (!group.TryFindConsumer(call[4], out var consumer)) call.Reply.Integer(0);
        else
        {
            call.Reply.Integer(group.RemoveConsumer(call[4], consumer));
            call.Keys.Notify(KeyEvent.Stream, "xgroup-delconsumer"u8, call[2]);
        }
    }

    private static bool TryOpen(ref CommandCall call, out StoredStream stream, bool makesStream = false) =>
        StoredStream.TryOpen(ref call, 2, out stream) && (stream.Exists || makesStream || call.Fail(
            "ERR The XGROUP subcommand requires the key to exist. "u8
            + "Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically."u8));

    private static bool TryOptions(ref CommandCall call, out bool makesStream, out long entriesRead)
    {
        (makesStream, entriesRead) = (false, StoredStream.Unknown);
        for (int i = 5; i < call.Count; i++)
        {
            if (call.Is(1, "CREATE"u8) && call.Is(i, "MKSTREAM"u8)) makesStream = true;
            else if (!call.HasOption(i, "ENTRIESREAD"u8)) return SubcommandHandlers.FailSyntax(ref call);
            else if (!call.TryInteger(++i, out entriesRead)) return false;
            else if (entriesRead < StoredStream.Unknown) return call.Fail("ERR value for ENTRIESREAD must be positive or -1"u8);
        }

        return true;
    }
}
