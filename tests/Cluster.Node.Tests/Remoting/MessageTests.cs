using System.Runtime.Serialization;
using Akka.Actor;
using Cluster.Actors.Peers;
using Cluster.Actors.Slots;
using Cluster.Actors.Wire;
using Xunit;

namespace Cluster.Node.Tests.Remoting;

public class MessageTests : RemotePair
{
    [Fact]
    public void Unbound_types_are_neither_written_nor_read_as_JSON()
    {
        Assert.IsType<NoSerializer>(Sys.Serialization.FindSerializerFor(new SetSlotLimits(1, 2, 3)));
        Assert.Throws<SerializationException>(() => Sys.Serialization.Deserialize("{}"u8.ToArray(), serializerId: 1, ""));
    }

    [Fact]
    public void An_unbound_or_oversized_message_is_dropped_and_the_next_one_arrives()
    {
        var far = StartOther();
        far.ActorOf(Props.Create<Echo>(), "echo");
        var echo = Select(far, "/user/echo");
        echo.Tell(new Version(1, 2), TestActor);
        echo.Tell(
            new PeerFrame(new byte[Sys.Settings.Config.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size")!.Value]), TestActor);
        echo.Tell(Numbered(1), TestActor);
        ExpectMsg(Numbered(1), Limit);
    }
}
