using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

/// <summary>SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels.</summary>
internal static class SubscriptionCommands
{
    /// <summary>Every message is matched against every pattern, at a cost of up to the product of their lengths.</summary>
    private const int PatternBytesMax = 1 << 10;

    public static void Subscribe(CommandRouter router, CommandArguments arguments)
    {
        bool isPattern = KindOf(arguments) == TopicKind.Pattern;
        int most = isPattern ? PatternBytesMax : Broker.ChannelBytesMax;
        for (int i = 1; i < arguments.Count; i++)
        {
            if (arguments[i].Length <= most) continue;
            router.Fail($"ERR a {(isPattern ? "pattern" : "channel name")} has at most {most} bytes");
            return;
        }

        router.ChangeSubscriptions(AddUnmuted, arguments);
    }

    public static void Unsubscribe(CommandRouter router, CommandArguments arguments) =>
        router.ChangeSubscriptions(RemoveUnmuted, arguments);

    /// <summary>The reply to PING in the subscriber mode of RESP2, where every reply must look like a message.</summary>
    public static void Pong(CommandRouter router, CommandArguments arguments)
    {
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.ArrayHeader(2);
        output.Bulk("pong"u8);
        output.Bulk(arguments.Count == 2 ? arguments[1] : default);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    private static void AddUnmuted(in LateCall call, ref RespOutput output) => call.Connection.Writer.RunUnmuted(Add, call, ref output);

    private static void RemoveUnmuted(in LateCall call, ref RespOutput output) =>
        call.Connection.Writer.RunUnmuted(Remove, call, ref output);

    private static void Add(in LateCall call, ref RespOutput output)
    {
        var kind = KindOf(call.Arguments);
        var subscriber = call.Connection.SubscriberAt(call.Broker);
        var word = kind switch { TopicKind.Channel => "subscribe"u8, TopicKind.Pattern => "psubscribe"u8, _ => "ssubscribe"u8 };
        for (int i = 1; i < call.Arguments.Count && call.Connection.EvictedBecause is null; i++)
        {
            subscriber.Add(kind, call.Arguments[i]);
            Confirm(ref output, word, call.Arguments[i], subscriber.CountWith(kind));
        }

        call.Connection.Writer.AwaitPeers(call.Broker);
    }

    private static void Remove(in LateCall call, ref RespOutput output)
    {
        var kind = KindOf(call.Arguments);
        var subscriber = call.Connection.SubscriberAt(call.Broker);
        var word = kind switch { TopicKind.Channel => "unsubscribe"u8, TopicKind.Pattern => "punsubscribe"u8, _ => "sunsubscribe"u8 };
        byte[][] all = call.Arguments.Count == 1 ? subscriber.Names(kind) : [];
        if (call.Arguments.Count == 1 && all.Length == 0)
        {
            output.PushHeader(3);
            output.Bulk(word);
            output.Nil();
            output.Integer(subscriber.CountWith(kind));
        }

        for (int i = 0; i < all.Length + call.Arguments.Count - 1; i++)
        {
            var name = all.Length > 0 ? all[i] : call.Arguments[i + 1];
            subscriber.Remove(kind, name);
            // No message may follow its confirmation: a client of RESP2 would take it for a reply.
            if (!call.IsInTransaction) call.Connection.Writer.WritePushes(ref output);
            else if (output.Protocol == 2 && !subscriber.HasAny) call.Connection.Writer.DropPushes();
            Confirm(ref output, word, name, subscriber.CountWith(kind));
        }

        call.Connection.Writer.AwaitPeers(call.Broker);
    }

    private static TopicKind KindOf(CommandArguments arguments) =>
        (arguments[0][0] | 0x20) == 'p' ? TopicKind.Pattern
        : arguments.Is(0, "ssubscribe"u8) || arguments.Is(0, "sunsubscribe"u8) ? TopicKind.ShardChannel
        : TopicKind.Channel;

    private static void Confirm(ref RespOutput output, scoped ReadOnlySpan<byte> word, scoped ReadOnlySpan<byte> name, int count)
    {
        output.PushHeader(3);
        output.Bulk(word);
        output.Bulk(name);
        output.Integer(count);
    }
}
