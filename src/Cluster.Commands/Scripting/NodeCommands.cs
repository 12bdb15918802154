using System.Text;
using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Commands.Scripting;

/// <summary>Commands that a client's node answers itself. A script runs on a shard, where only a few of them have a meaning.</summary>
internal static class NodeCommands
{
    private static readonly CommandIndex<DataCommand> Index = new(
    [
        .. CommandInfo.InGroup<DataCommand>(CommandGroup.Connection,
        [
            new("ping", -1, Fast, NoKey, "[message]", "Returns PONG or the message.", Ping),
            new("echo", 2, Fast, NoKey, "message", "Returns the message.", Ping),
            new("select", 2, Fast, NoKey, "index", "Accepts database 0.", Select),
            new("wait", 3, None, NoKey, "numreplicas timeout", "Returns 0: the script's writes are not replicated yet.", Wait),
        ]),
        .. CommandInfo.InGroup<DataCommand>(CommandGroup.Server,
            [new("time", 1, Fast, NoKey, "", "Returns the time at which the script began.", Time)]),
    ]);

    private static readonly string[] Refused =
    [
        "acl", "auth", "client", "cluster", "command", "config", "discard", "exec", "hello", "info", "latency", "monitor", "multi",
        "psubscribe", "pubsub", "punsubscribe", "quit", "readonly", "readwrite", "reset", "slowlog", "ssubscribe", "subscribe",
        "sunsubscribe", "unsubscribe", "unwatch", "waitaof", "watch",
    ];

    public static DataCommand? Find(ReadOnlySpan<byte> name) => Index.Find(name);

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

    private static void Select(ref CommandCall call)
    {
        if (call.TryInteger(1, out long index) && (index == 0 || call.Fail("ERR DB index is out of range"u8))) call.Reply.Ok();
    }

    private static void Wait(ref CommandCall call)
    {
        if (call.TryInteger(1, out _) && call.TryInteger(2, out _)) call.Reply.Integer(0);
    }

    private static void Time(ref CommandCall call)
    {
        var (seconds, micros) = Math.DivRem(call.Keys.Staged.TimeOfDay, 1_000_000);
        call.Reply.ArrayHeader(2);
        call.Reply.Bulk(seconds);
        call.Reply.Bulk(micros);
    }
}
