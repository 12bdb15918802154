using Cluster.Actors.PubSub;

namespace Cluster.Actors.Shards;

/// <summary>PUBLISH and SPUBLISH in a script. They count as writes, because only a leader can send a message after the commit.</summary>
internal static class ScriptMessages
{
    public static readonly DataCommand[] All = CommandInfo.InGroup<DataCommand>(CommandGroup.PubSub,
    [
        new("publish", 3, CommandTraits.FastWrite, KeyPositions.NoKey, "channel message", "Sends a message after the commit.", Publish),
        new("spublish", 3, CommandTraits.FastWrite, KeyPositions.NoKey, "shardchannel message", "Sends a message after the commit.",
            Publish),
    ]);

    private static void Publish(ref CommandCall call)
    {
        if (call[1].Length > Broker.ChannelBytesMax)
        {
            call.Fail($"ERR a channel name has at most {Broker.ChannelBytesMax} bytes");
            return;
        }

        call.Keys.Spend(10 + call[2].Length / 1024);
        var kind = call.Is(0, "PUBLISH"u8) ? TopicKind.Channel : TopicKind.ShardChannel;
        call.Reply.Integer(((StagedKeys)call.Keys.Staged).Events.Publish(kind, call[1], call[2]));
    }
}
