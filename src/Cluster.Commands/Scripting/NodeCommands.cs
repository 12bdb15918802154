using System.Text;
using Cluster.Commands.Keys;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Scripting;

/// <summary>Commands that a client's node answers itself. A script runs on a shard, where only a few of them have a meaning.</summary>
internal static class NodeCommands
{
    public static readonly DataCommand[] All =
    [
        .. CommandInfo.InGroup<DataCommand>(CommandGroup.Connection,
        [
            new("ping", -1, Fast, NoKey, "[message]", "Returns PONG or the message.", Ping),
            new("echo", 2, Fast, NoKey, "message", "Returns the message.", Ping),
            new("select", 2, Fast, NoKey, "index", "Selects a database for the rest of the script.", GenericCommands.Select),
            new("wait", 3, None, NoKey, "numreplicas timeout", "Returns 0: the script's writes are not replicated yet.", Wait),
            new("waitaof", 4, None, NoKey, "numlocal numreplicas timeout", "Returns two zeros, for the same reason.", Wait),
        ]),
        .. CommandInfo.InGroup<DataCommand>(CommandGroup.Server,
        [
            new("time", 1, Fast, NoKey, "", "Returns the time at which the script began.", Time),
            new("info", -1, Dangerous, NoKey, "[section ...]", "Describes the node that runs the script.", AskNode),
        ]),
        .. CommandInfo.InGroup<DataCommand>(CommandGroup.PubSub,
        [
            new("pubsub", -2, None, NoKey, "subcommand [argument ...]", "Lists channels and counts subscribers.", AskNode),
            // They count as writes, because only a leader can send a message after the commit.
            new("publish", 3, FastWrite, NoKey, "channel message", "Sends a message after the commit.", Publish),
            new("spublish", 3, FastWrite, NoKey, "shardchannel message", "Sends a message after the commit.", Publish),
        ]),
    ];

    private static readonly string[] Refused =
    [
        "acl", "auth", "client", "cluster", "clusterscan", "command", "config", "discard", "exec", "hello", "latency", "monitor", "multi",
        "psubscribe", "punsubscribe", "quit", "readonly", "readwrite", "reset", "slowlog", "ssubscribe", "subscribe",
        "sunsubscribe", "unsubscribe", "unwatch", "watch", "bgrewriteaof", "bgsave", "save",
    ];

    public static bool IsRefused(ReadOnlySpan<byte> name)
    {
        foreach (string refused in Refused)
            if (Ascii.EqualsIgnoreCase(name, refused)) return true;
        return false;
    }

    private static void Ping(ref CommandCall call)
    {
        if (call.Count > 2) call.FailArity();
        else if (call.Count == 2) call.Reply.Bulk(call[1]);
        else call.Reply.Simple("PONG"u8);
    }

    private static void Wait(ref CommandCall call)
    {
        for (int i = 1; i < call.Count; i++)
            if (!call.TryInteger(i, out _)) return;
        call.Reply.Raw(call.Is(0, "WAIT"u8) ? ":0\r\n"u8 : "*2\r\n:0\r\n:0\r\n"u8);
    }

    private static void Time(ref CommandCall call)
    {
        var (seconds, micros) = Math.DivRem(call.Keys.Staged.TimeOfDay, 1_000_000);
        call.Reply.ArrayHeader(2);
        call.Reply.Bulk(seconds);
        call.Reply.Bulk(micros);
    }

    private static void Publish(ref CommandCall call) => call.Keys.Commands.Publish(ref call);

    private static void AskNode(ref CommandCall call) => call.Keys.Commands.AskNode(ref call);
}
