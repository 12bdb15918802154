using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using Xunit;

namespace Cluster.Actors.Tests.Remoting;

public class BrokenAssociationTests : RemotePair
{
    private readonly CuttableLink _link = new();

    [Fact]
    public void A_connection_that_breaks_loses_messages_but_neither_repeats_nor_reorders_them()
    {
        var far = StartBehindLink();
        far.ActorOf(Props.Create(() => new Sink(TestActor)), "sink");
        var sink = Select(far, "/user/sink");
        sink.Tell(Numbered(0), ActorRefs.NoSender);
        ExpectMsg(Numbered(0), Limit);
        var sent = 0;
        long last = 0;
        for (var cut = 0; cut < 3; cut++)
        {
            for (var i = 0; i < 500; i++) sink.Tell(Numbered(++sent), ActorRefs.NoSender);
            _link.Cut();
            for (var i = 0; i < 500; i++) sink.Tell(Numbered(++sent), ActorRefs.NoSender);
            var beforeTheGap = sent;
            AwaitCondition(() =>
            {
                sink.Tell(Numbered(++sent), ActorRefs.NoSender);
                while (ReceiveOne(TimeSpan.FromMilliseconds(20)) is GrantRequest { ProcessId: var received })
                {
                    Assert.True(received > last, $"{received} came after {last}");
                    last = received;
                }

                return last > beforeTheGap;
            }, Limit, TimeSpan.FromMilliseconds(1));
        }
    }

    [Fact]
    public void A_quarantined_incarnation_is_disconnected_permanently_and_its_successor_is_not()
    {
        var far = StartOther();
        far.ActorOf(Props.Create<Echo>(), "echo");
        var echo = Select(far, "/user/echo");
        var (perhaps, never, toSuccessor) = (Numbered(1), Numbered(2), Numbered(3));
        echo.Tell(perhaps, TestActor);
        ExpectMsg(perhaps, Limit);
        var address = AddressOf(far);
        Sys.ActorOf(Props.Create(() => new Sink(TestActor)), "sink");
        var quarantined = CreateTestProbe();
        Sys.EventStream.Subscribe(quarantined.Ref, typeof(QuarantinedEvent));
        var told = CreateTestProbe();
        far.EventStream.Subscribe(told.Ref, typeof(ThisActorSystemQuarantinedEvent));

        ((IRemoteActorRefProvider)((ExtendedActorSystem)Sys).Provider).Quarantine(address, AddressUidExtension.Uid(far));

        var published = quarantined.ExpectMsg<QuarantinedEvent>(Limit);
        Assert.Equal((address, AddressUidExtension.Uid(far)), (published.Address, published.Uid));
        echo.Tell(never, TestActor);

        // The quarantined side hears of it when it tries to connect. Until then something may be under way.
        AwaitCondition(() =>
        {
            far.ActorSelection(AddressOf(Sys) + "/user/sink").Tell(perhaps, ActorRefs.NoSender);
            return told.ReceiveOne(TimeSpan.FromMilliseconds(100)) is ThisActorSystemQuarantinedEvent heard
                && heard.LocalAddress.Equals(address) && heard.RemoteAddress.Equals(AddressOf(Sys));
        }, Limit, TimeSpan.FromMilliseconds(10));
        far.ActorSelection(AddressOf(Sys) + "/user/sink").Tell(never, ActorRefs.NoSender);
        Assert.DoesNotContain(never, ReceiveWhile<object>(TimeSpan.FromMilliseconds(200), message => message));

        Shutdown(far, Limit);
        var successor = StartAgain(address);
        successor.ActorOf(Props.Create<Echo>(), "echo");
        AwaitAssert(() =>
        {
            Sys.ActorSelection(address + "/user/echo").Tell(toSuccessor, TestActor);
            FishForMessage<GrantRequest>(message => message == toSuccessor, TimeSpan.FromMilliseconds(300));
        }, Limit, TimeSpan.FromMilliseconds(10));
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _link.Dispose();
    }

    /// <summary>Advertises the port of the link and listens on another one.</summary>
    private ActorSystem StartBehindLink()
    {
        for (var attempt = 0; ; attempt++)
        {
            var port = FreePort();
            try
            {
                var system = StartOther("far", $"akka.remote.dot-netty.tcp {{ port = {port}, public-port = {_link.Port} }}");
                _link.PassOnTo(port);
                return system;
            }
            catch (Exception) when (attempt < 10)
            {
                // Another process took the port first.
            }
        }
    }

    private static int FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    /// <summary>Tells a probe in its own system what it gets.</summary>
    private sealed class Sink : ReceiveActor
    {
        public Sink(IActorRef probe)
        {
            ReceiveAny(message => probe.Tell(message, ActorRefs.NoSender));
        }
    }
}
