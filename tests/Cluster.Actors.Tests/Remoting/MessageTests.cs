using System.Runtime.Serialization;
using Akka.Actor;
using Cluster.Actors.Peers;
using Cluster.Actors.Wire;
using Cluster.Shards.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Remoting;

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

    /// <param name="addsSettings">Akka then replaces its serializers, as when a node first uses Akka.Persistence.</param>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Peer_frames_of_any_size_pass_remoting_unchanged_and_in_order(bool addsSettings)
    {
        var far = StartOther();
        far.ActorOf(Props.Create<Echo>(), "echo");
        Select(far, "/user/echo").Tell(Numbered(1), TestActor);
        await ExpectMsgAsync(Numbered(1), Limit);
        var echo = LastSender;
        if (addsSettings) Sys.Settings.InjectTopLevelFallback("added = yes");
        var random = new Random(3);
        List<byte[]> frames = [.. Enumerable.Range(0, 400).Select(_ => Frame(random.Next(2 << random.Next(17)))), Frame(3 << 20)];

        foreach (byte[] frame in frames) echo.Tell(new PeerFrame(frame), TestActor);

        foreach (byte[] frame in frames) Assert.True((await ExpectMsgAsync<PeerFrame>(Limit)).Bytes.AsSpan().SequenceEqual(frame));

        byte[] Frame(int bytes)
        {
            byte[] frame = new byte[1 + bytes];
            random.NextBytes(frame);
            frame[0] = PeerFrame.FormatVersion;
            return frame;
        }
    }
}
