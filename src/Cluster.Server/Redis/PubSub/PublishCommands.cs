using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

/// <summary>PUBLISH, SPUBLISH and PUBSUB. They run late, so a message never precedes an earlier write of its connection.</summary>
internal static class PublishCommands
{
    public static void Publish(CommandRouter router, CommandArguments arguments)
    {
        if (arguments[1].Length <= Broker.ChannelBytesMax) router.Late(Send, arguments);
        else router.Fail($"ERR a channel name has at most {Broker.ChannelBytesMax} bytes");
    }

    public static void PubSub(CommandRouter router, CommandArguments arguments) => router.Late(Describe, arguments);

    private static void Send(in LateCall call, ref RespOutput output)
    {
        var kind = call.Arguments.Is(0, "PUBLISH"u8) ? TopicKind.Channel : TopicKind.ShardChannel;
        output.Integer(call.Broker.Publish(kind, call.Arguments[1], call.Arguments[2], out bool isCongested));
        if (isCongested) call.Connection.Writer.AwaitPeers(call.Broker);
    }

    /// <summary>A cluster client asks each node and adds the answers up. Any other client must see the whole cluster.</summary>
    private static void Describe(in LateCall call, ref RespOutput output) =>
        Describe(ref output, call.Arguments, call.Broker, onAllNodes: !call.Session.HasNodeScope);

    public static void Describe(ref RespOutput output, CommandArguments arguments, Broker broker, bool onAllNodes)
    {
        bool isSharded = arguments.Is(1, "SHARDCHANNELS"u8) || arguments.Is(1, "SHARDNUMSUB"u8);
        var kind = isSharded ? TopicKind.ShardChannel : TopicKind.Channel;
        if (arguments.Is(1, "NUMPAT"u8) && arguments.Count == 2) output.Integer(broker.Topics(TopicKind.Pattern, onAllNodes).Count);
        else if (arguments.Is(1, isSharded ? "SHARDNUMSUB"u8 : "NUMSUB"u8))
        {
            output.ArrayHeader(2 * (arguments.Count - 2));
            for (int i = 2; i < arguments.Count; i++)
            {
                output.Bulk(arguments[i]);
                output.Integer(broker.CountSubscribers(kind, arguments[i], onAllNodes));
            }
        }
        else if (arguments.Is(1, isSharded ? "SHARDCHANNELS"u8 : "CHANNELS"u8) && arguments.Count <= 3)
            WriteMatching(ref output, broker.Topics(kind, onAllNodes), arguments.Count == 3 ? arguments[2] : "*"u8);
        else Subcommands.HelpOrRefuse(ref output, "pubsub", arguments);
    }

    private static void WriteMatching(ref RespOutput output, HashSet<byte[]> names, scoped ReadOnlySpan<byte> pattern)
    {
        long steps = 1L << 30;
        var matching = new List<byte[]>();
        foreach (byte[] name in names)
            if (GlobPattern.Matches(pattern, name, ref steps)) matching.Add(name);
        if (steps < 0)
        {
            output.Error("ERR the pattern takes too long to match"u8);
            return;
        }

        output.ArrayHeader(matching.Count);
        foreach (byte[] name in matching) output.Bulk(name);
    }
}
