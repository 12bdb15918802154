using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Cluster.Actors.Peers;
using Cluster.Actors.Remoting;
using Cluster.Server.Settings;
using Cluster.TestSupport.Storage;
using Google.Protobuf;
using Xunit;

namespace Cluster.Actors.Tests.Remoting;

/// <summary>The transport of a node, with plain sockets at the other end.</summary>
public sealed class SocketTransportTests : IAsyncLifetime, IAssociationEventListener, IHandleEventListener
{
    private const string ClusterSerializer = """
        akka.actor.serializers.akka-cluster = "Akka.Cluster.Serialization.ClusterMessageSerializer, Akka.Cluster"
        akka.actor.serialization-identifiers."Akka.Cluster.Serialization.ClusterMessageSerializer, Akka.Cluster" = 5
        """;

    private static readonly Dictionary<string, byte[]> Refused = new()
    {
        ["2 GiB"] = BitConverter.GetBytes(int.MaxValue),
        ["a negative length"] = BitConverter.GetBytes(-1),
        ["no protobuf"] = Framed([0xFF, 0xFF, 0xFF]),
        ["remote deployment"] = Framed(Envelope(Payload(3, [1]))),
        ["PoisonPill"] = Framed(Envelope(Selected(Payload(16, [])))),
        ["nested selections"] = Framed(Envelope(Selected(Selected(Payload(PeerFrameSerializer.SerializerId, [1]))))),
        ["a second serializer"] = Framed(Envelope([.. Payload(PeerFrameSerializer.SerializerId, [1]), 0x10, 3])),
        ["a ticket"] = Framed(Envelope(Payload(PeerFrameSerializer.SerializerId, new byte[FrameTickets.TicketBytes]))),
        ["a huge path"] = Framed(Envelope(Payload(PeerFrameSerializer.SerializerId, [1]), pathBytes: 100_000)),
        ["damaged gossip"] = Framed(Envelope(Membership("Akka.Cluster.GossipEnvelope, Akka.Cluster", [0xFF, 0xFF]))),
        ["an unknown membership message"] = Framed(Envelope(Selected(Membership("System.Object", [])))),
        ["a huge heartbeat"] = Framed(Envelope(Membership("HB", Heartbeat(MembershipGuard.MessageBytesMax)))),
    };

    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(90));
    private readonly Channel<AssociationHandle> _accepted = Channel.CreateUnbounded<AssociationHandle>();
    private readonly Channel<IHandleEvent> _events = Channel.CreateUnbounded<IHandleEvent>();
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
    private ActorSystem _system = null!;
    private SocketTransport _transport = null!;
    private Address _address = null!;

    public static TheoryData<string> RefusedFrames => [.. Refused.Keys];

    private CancellationToken Patience => _patience.Token;

    public async Task InitializeAsync()
    {
        const string tcp = "akka.remote.dot-netty.tcp";
        string[] settings = [$"{tcp}.port=0", $"{tcp}.connection-timeout=100s"];
        var config = "akka.actor.provider = remote" + SettingsLoader.Load([], settings, null).AkkaConfig;
        _system = ActorSystem.Create("cluster", config.WithFallback(ClusterSerializer));
        _system.EventStream.Subscribe(_system.ActorOf(Props.Create(() => new Problems(_lines.Writer))), typeof(LogEvent));
        _transport = new SocketTransport(_system, _system.Settings.Config);
        (_address, var listener) = await _transport.Listen();
        listener.SetResult(this);
    }

    public async Task DisposeAsync()
    {
        await _transport.Shutdown();
        await _system.Terminate();
        _patience.Dispose();
    }

    [Fact]
    public async Task Frames_of_any_size_arrive_whole_and_in_order_before_the_end()
    {
        var random = new Random(1);
        var frames = Enumerable.Range(0, 300)
            .Select(_ => Message(random, 1 << random.Next(18)))
            .Append(Message(random, 4_000_000))
            .ToList();
        var sender = await _transport.Associate(_address);
        foreach (byte[] frame in frames) sender.Write(ByteString.CopyFrom(frame));
        foreach (byte[] frame in frames) await ArrivesAsync(frame);

        sender.ReadHandlerSource.SetResult(new ActorHandleEventListener(ActorRefs.Nobody));
        byte[] goodbye = Message(random, 10);
        sender.Write(ByteString.CopyFrom(goodbye));
        sender.Disassociate("done", _system.Log);
        await ArrivesAsync(goodbye);
        Assert.IsType<Disassociated>(await _events.Reader.ReadAsync(Patience));
    }

    [Theory]
    [MemberData(nameof(RefusedFrames))]
    public async Task A_frame_that_no_node_sends_closes_its_connection_and_no_other(string frame)
    {
        await using var good = await ConnectAsync(Greeting.Hello);
        await using var bad = await ConnectAsync(Greeting.Hello);
        await bad.WriteAsync(Refused[frame], Patience);
        Assert.IsType<Disassociated>(await _events.Reader.ReadAsync(Patience));
        await EndsAsync(bad);
        Assert.StartsWith("closed a connection with 127.0.0.1", await _lines.Reader.ReadAsync(Patience));

        byte[] message = Message(new Random(1), 10);
        await good.WriteAsync(Framed(message), Patience);
        await ArrivesAsync(message);
    }

    [Fact]
    public void Damaged_frames_pass_the_filter_or_are_refused_as_invalid()
    {
        var random = new Random(2);
        var membership = new MembershipGuard(_system.Serialization, TimeProvider.System);
        int refused = 0;
        for (int i = 0; i < 5000; i++)
        {
            byte[] frame = Envelope(Selected(Payload(PeerFrameSerializer.SerializerId, [1, 2, 3])));
            for (int changes = random.Next(1, 4); changes > 0; changes--) frame[random.Next(frame.Length)] = (byte)random.Next(256);
            if (Record.Exception(() => FrameFilter.Check(frame, membership)) is not { } error) continue;
            Assert.IsType<InvalidDataException>(error);
            refused++;
        }

        Assert.InRange(refused, 1000, 4999);
    }

    [Fact]
    public void Sound_membership_messages_pass_up_to_a_limit_in_each_second()
    {
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        var membership = new MembershipGuard(_system.Serialization, time);
        byte[] heartbeat = Heartbeat(100_000);
        for (int second = 0; second < 2; second++)
        {
            for (int i = 0; i < MembershipGuard.BytesPerSecondMax / heartbeat.Length; i++) membership.Check(heartbeat, "HB"u8);
            Assert.Contains("too many", Assert.Throws<InvalidDataException>(() => membership.Check(heartbeat, "HB"u8)).Message);
            time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_peer_that_does_not_read_loses_its_connection()
    {
        await using var deaf = await ConnectAsync(Greeting.Hello);
        var handle = await _accepted.Reader.ReadAsync(Patience);
        var mebibyte = ByteString.CopyFrom(new byte[1 << 20]);
        for (int i = 0; i < 200; i++) Assert.True(handle.Write(mebibyte));
        Assert.IsType<Disassociated>(await _events.Reader.ReadAsync(Patience));
    }

    [Fact]
    public async Task Unfinished_large_frames_share_one_budget_which_returns_when_they_end()
    {
        byte[] message = Message(new Random(1), 4_000_000);
        var unfinished = Framed(message).AsMemory(..^1);
        var strangers = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => ConnectAsync(Greeting.Hello)));
        foreach (var stranger in strangers)
            Assert.True(await Record.ExceptionAsync(() => stranger.WriteAsync(unfinished, Patience).AsTask()) is null or IOException);
        Assert.Contains("too many large frames", await _lines.Reader.ReadAsync(Patience));
        foreach (var stranger in strangers) await stranger.DisposeAsync();
        foreach (var _ in strangers) Assert.IsType<Disassociated>(await _events.Reader.ReadAsync(Patience));

        await using var good = await ConnectAsync(Greeting.Hello);
        await good.WriteAsync(Framed(message), Patience);
        await ArrivesAsync(message);
    }

    [Fact]
    public async Task Idle_strangers_do_not_keep_a_node_out()
    {
        var idle = new List<NetworkStream>();
        for (int i = 0; i < SocketTransport.GreetingsMax; i++) idle.Add(await ConnectAsync(default));
        await _transport.Associate(_address);
        await _accepted.Reader.ReadAsync(Patience);
        await EndsAsync(idle[0]);
        idle.ForEach(stream => stream.Dispose());
    }

    [Fact]
    public async Task Probes_are_not_logged_and_each_node_of_protocol_1_is_logged_once()
    {
        foreach (string host in (string[])["first", "first", "first", "second"])
        {
            await (await ConnectAsync(default)).DisposeAsync();
            byte[] origin = Encoding.ASCII.GetBytes($"akka.tcp://cluster@{host}:1");
            await using var old = await ConnectAsync(Framed([1, .. "AKR1"u8, 1, (byte)(origin.Length + 1), .. origin, 7, 0, 0, 0, 1]));
            await EndsAsync(old);
        }

        Assert.Contains("@first:1: it speaks remoting protocol 1", await _lines.Reader.ReadAsync(Patience));
        Assert.Contains("@second:1: it speaks remoting protocol 1", await _lines.Reader.ReadAsync(Patience));
    }

    [Fact]
    public async Task An_address_that_refused_a_greeting_gets_no_other_until_it_greets()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = _address.WithPort(((IPEndPoint)listener.LocalEndpoint).Port);
        foreach (var (greets, isGreeted) in new[] { (false, true), (false, false), (true, true) })
        {
            var dialling = _transport.Associate(address);
            Assert.Equal(isGreeted, await AnswerAsync(listener, dialling, greets ? Greeting.Welcome(address) : default));
            Assert.Equal(greets, await Record.ExceptionAsync(() => dialling) is null);
        }
    }

    [Fact]
    public async Task The_next_process_at_an_address_is_greeted_although_the_last_one_refused()
    {
        using var first = new TcpListener(IPAddress.Loopback, 0);
        first.Start();
        var endpoint = (IPEndPoint)first.LocalEndpoint;
        var address = _address.WithPort(endpoint.Port);
        await RefuseGreetingAsync(first);
        await Assert.ThrowsAsync<InvalidAssociationException>(() => _transport.Associate(address));
        using var second = new TcpListener(endpoint);
        second.Start();
        await RefuseGreetingAsync(second);

        async Task RefuseGreetingAsync(TcpListener listener)
        {
            var dialling = _transport.Associate(address);
            Assert.True(await AnswerAsync(listener, dialling, welcome: default));
            await Assert.ThrowsAsync<InvalidAssociationException>(() => dialling);
            listener.Stop();
        }
    }

    [Fact]
    public async Task A_greeting_of_an_impossible_length_is_refused_after_four_bytes()
    {
        using var bytes = new MemoryStream([0xff, 0xff, 0xff, 0x7f]);
        await Assert.ThrowsAsync<InvalidDataException>(() => Greeting.ReadAsync(bytes, Patience));
    }

    [Fact]
    public async Task A_node_that_is_dialled_by_another_name_is_refused_with_its_own_address()
    {
        await Assert.ThrowsAsync<InvalidAssociationException>(() => _transport.Associate(_address.WithHost("localhost")));
        Assert.Contains($"the node there has the address akka.{_address}", await _lines.Reader.ReadAsync(Patience));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(250)]
    public async Task A_welcome_carries_its_address(int hostLength)
    {
        var address = _address.WithProtocol("akka.tcp").WithHost(new string('h', hostLength));
        using var bytes = new MemoryStream(Greeting.Welcome(address).ToArray());
        Assert.Equal(new Greeting(Greeting.OwnVersion, address), await Greeting.ReadAsync(bytes, Patience));
    }

    void IAssociationEventListener.Notify(IAssociationEvent ev)
    {
        var handle = ((InboundAssociation)ev).Association;
        handle.ReadHandlerSource.SetResult(this);
        _accepted.Writer.TryWrite(handle);
    }

    void IHandleEventListener.Notify(IHandleEvent ev) => _events.Writer.TryWrite(ev);

    private async Task ArrivesAsync(byte[] frame)
    {
        var arrived = Assert.IsType<InboundPayload>(await _events.Reader.ReadAsync(Patience));
        var splice = new PayloadSplice(arrived.Payload.Span);
        var serializer = (PeerFrameSerializer)_system.Serialization.FindSerializerForType(typeof(PeerFrame));
        var carried = (PeerFrame)serializer.FromBinary(splice.Frame.ToArray(), serializer.Manifest(frame));
        Assert.True(splice.Write(carried.Bytes, new byte[splice.BytesMaxWith(carried.Bytes.Length)]).SequenceEqual(frame));
    }

    private async Task<NetworkStream> ConnectAsync(ReadOnlyMemory<byte> greeting)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _address.Port!.Value, Patience);
        var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.WriteAsync(greeting, Patience);
        Assert.NotNull(await Greeting.ReadAsync(stream, Patience));
        return stream;
    }

    /// <summary>
    /// Plays the other node until the dial ends, and returns whether it was greeted. It answers every connection, because a slow dial
    /// opens several and keeps any one of them.
    /// </summary>
    /// <param name="welcome">If empty, the node ends its output without a greeting.</param>
    private async Task<bool> AnswerAsync(TcpListener listener, Task dialling, ReadOnlyMemory<byte> welcome)
    {
        using var accepting = CancellationTokenSource.CreateLinkedTokenSource(Patience);
        var answers = new List<Task<bool>>();
        var accepted = listener.AcceptSocketAsync(accepting.Token).AsTask();
        while (await Task.WhenAny(accepted, dialling) == accepted)
        {
            answers.Add(AnswerAsync(await accepted, welcome));
            accepted = listener.AcceptSocketAsync(accepting.Token).AsTask();
        }

        await accepting.CancelAsync();
        if (await Record.ExceptionAsync(() => accepted) is null) answers.Add(AnswerAsync(await accepted, welcome));
        return (await Task.WhenAll(answers)).Contains(true);
    }

    private async Task<bool> AnswerAsync(Socket socket, ReadOnlyMemory<byte> welcome)
    {
        await using var peer = new NetworkStream(socket, ownsSocket: true);
        try
        {
            if (welcome.IsEmpty) socket.Shutdown(SocketShutdown.Send);
            else await peer.WriteAsync(welcome, Patience);
            return await Greeting.ReadAsync(peer, Patience) is not null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return false; // The dial has closed this spare connection.
        }
    }

    private async Task EndsAsync(Stream stream) =>
        Assert.True(await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null, Patience)) is null or IOException);

    private static byte[] Message(Random random, int bytes)
    {
        var body = new byte[bytes];
        random.NextBytes(body);
        return Envelope(Payload(PeerFrameSerializer.SerializerId, body));
    }

    private static byte[] Framed(byte[] frame) => [.. BitConverter.GetBytes(frame.Length), .. frame];

    private static byte[] Envelope(byte[] payload, int pathBytes = 20) =>
        Field(1, Field(2, [.. Field(1, new byte[pathBytes]), .. Field(2, payload), 0x29, .. BitConverter.GetBytes(ulong.MaxValue)]));

    private static byte[] Selected(byte[] payload) => Payload(6, Field(1, payload));

    private static byte[] Membership(string manifest, byte[] message) =>
        [.. Payload(MembershipGuard.SerializerId, message), .. Field(3, Encoding.ASCII.GetBytes(manifest))];

    /// <summary>It has a sender, and a field that Akka does not know.</summary>
    private static byte[] Heartbeat(int padding) =>
    [
        .. Field(1, [.. Field(1, [.. "cluster"u8]), .. Field(2, [.. "host"u8]), 0x18, 1, .. Field(4, [.. "akka.tcp"u8])]),
        .. Field(15, new byte[padding]),
    ];

    private static byte[] Payload(byte serializer, byte[] message) => [.. Field(1, message), 0x10, serializer];

    private static byte[] Field(int number, byte[] value)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(ByteString.CopyFrom(value));
        output.Flush();
        return bytes.ToArray();
    }

    private sealed class Problems(ChannelWriter<string> lines) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is LogEvent entry and (Warning or Error) && entry.LogSource.Contains("transport"))
                lines.TryWrite($"{entry.Message}");
        }
    }
}
