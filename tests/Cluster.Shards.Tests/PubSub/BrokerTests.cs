using System.Text;
using Cluster.Commands.Collections;
using Cluster.Shards.PubSub;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Shards.Tests.PubSub;

/// <summary>Two brokers, with the test as their link.</summary>
public sealed class BrokerTests
{
    private readonly Broker _a = new();
    private readonly Client _client = new();
    private readonly PeerBroker _toB;
    private Broker _b = new();
    private PeerBroker _toA;

    public BrokerTests()
    {
        (_toB, _toA) = (Attach(_a), Attach(_b));
        Connect();
    }

    [Fact]
    public void A_subscription_is_confirmed_only_when_the_other_node_knows_it()
    {
        _b.Subscribe(_client, TopicKind.Pattern, "n*"u8);
        var confirmed = _b.ConfirmAsync();
        Assert.False(confirmed.IsCompleted);
        Exchange();
        Assert.True(SpinWait.SpinUntil(() => confirmed.IsCompleted, TimeSpan.FromSeconds(20)));
        Assert.Equal(1, Publish("news", "1"));
        Exchange();
        Assert.Equal(["1"], _client.Seen);
    }

    [Fact]
    public void A_flush_of_scripts_reaches_a_peer_once_even_if_its_stream_was_given_up()
    {
        int flushes = 0;
        _b.ScriptsFlushed = () => flushes++;
        _a.FlushScriptsOfPeers(DateTimeOffset.UnixEpoch);
        Exchange();
        _toB.Restart();
        Exchange();
        Assert.Equal(1, flushes);
        _a.FlushScriptsOfPeers(DateTimeOffset.UnixEpoch);
        _toB.Restart();
        Exchange();
        Assert.Equal(2, flushes);
    }

    [Fact]
    public void A_flush_of_scripts_is_passed_on_to_a_node_that_its_origin_cannot_reach()
    {
        int flushes = 0;
        _b.ScriptsFlushed = () => flushes++;
        _a.AdoptScriptFlush(version: 7);
        Exchange();
        Assert.Equal(1, flushes);
    }

    [Fact]
    public void A_costly_pattern_on_another_node_ends_only_its_own_subscriber()
    {
        var costly = new Client();
        _b.Subscribe(costly, TopicKind.Pattern, Encoding.ASCII.GetBytes($"*{new string('?', 1000)}b*"));
        _b.Subscribe(_client, TopicKind.Pattern, "a*"u8);
        Exchange();
        Publish(new string('a', 60_000), "1");
        Exchange();
        Assert.Equal(["ended"], costly.Seen);
        Assert.Equal(["1"], _client.Seen);
    }

    [Fact]
    public void A_message_without_subscribers_stays_on_its_node()
    {
        Assert.Equal(0, Publish("news", "1"));
        using var item = new WireWriter();
        Assert.False(_toB.TryWrite(item));
    }

    [Fact]
    public void A_reply_passes_a_backlog_of_messages_but_not_one_with_an_invalidation()
    {
        Subscribe();
        using var item = new WireWriter();
        Publish("news", "1");
        Assert.True(_toB.TryWrite(item, BrokerTurn.BeforeReply));
        Publish("news", new string('x', 100_000));
        Assert.False(_toB.TryWrite(item, BrokerTurn.BeforeReply));
        _toB.Send(EntryKind.AllKeysChanged);
        Assert.True(_toB.TryWrite(item, BrokerTurn.BeforeReply));
    }

    [Fact]
    public void Messages_arrive_once_and_in_order_although_frames_are_lost()
    {
        Subscribe();
        var random = new Random(1);
        string[] sent = [.. Enumerable.Range(0, 300).Select(i => i + new string('x', i % 50 == 0 ? 1 << 20 : random.Next(9000)))];
        foreach (string message in sent)
        {
            Publish("news", message);
            Exchange(loses: () => random.Next(10) == 0);
            _toB.Tick();
        }

        for (int tick = 0; tick < 3; tick++)
        {
            _toB.Tick();
            Exchange();
        }

        Assert.Equal(sent, _client.Seen);
    }

    [Fact]
    public void A_subscription_made_behind_a_broken_link_gets_the_messages_of_the_outage()
    {
        Break();
        _b.Subscribe(_client, TopicKind.Channel, "news"u8);
        Assert.True(_b.ConfirmAsync().IsCompleted);
        Assert.Equal(0, Publish("news", "1"));
        Connect();
        Assert.Equal(["1"], _client.Seen);
    }

    [Fact]
    public void A_new_link_continues_the_streams_of_the_old_one()
    {
        Subscribe();
        Break();
        Publish("news", "1");
        _toA = Attach(_b);
        Connect();
        Assert.Equal(["1"], _client.Seen);
    }

    [Fact]
    public void A_long_outage_drops_the_messages_and_keeps_the_subscriptions()
    {
        Subscribe();
        Break();
        Publish("news", "lost");
        for (int tick = 0; tick < 200; tick++) _toB.Tick();
        Connect();
        Assert.Equal(1, Publish("news", "2"));
        Exchange();
        Assert.Equal(["2"], _client.Seen);
    }

    [Fact]
    public void A_restarted_node_loses_its_subscribers_and_learns_the_state_of_the_others()
    {
        Subscribe();
        _a.Subscribe(_client, TopicKind.ShardChannel, "jobs"u8);
        Assert.True(NotificationFlags.TryParse("Ex", out var flags));
        _b.SetNotifications(flags, DateTimeOffset.UnixEpoch);
        Exchange();
        _b = new Broker();
        _toA = Attach(_b);
        Connect();
        Assert.Equal(0, Publish("news", "1"));
        Assert.Equal(1, _b.CountSubscribers(TopicKind.ShardChannel, "jobs"u8, onAllNodes: true));
        Assert.Equal("xE", _b.Notifications.ToString());
    }

    [Fact]
    public void A_tracking_node_hears_of_changes_and_flushes_when_its_link_breaks_and_returns()
    {
        _b.Listen(_client);
        Exchange();
        Assert.True(_a.IsTracked);
        _a.Report(EntryKind.KeysChanged, shard: 3, Guid.Empty, [1, 0, 0, 0, (byte)'k']);
        Exchange();
        Break();
        Assert.Equal(["k", "all"], _client.Seen);
        Connect();
        Assert.Equal(["k", "all", "all"], _client.Seen);
        _b.Listen(null);
        Exchange();
        Assert.False(_a.IsTracked);
    }

    [Fact]
    public void A_publisher_learns_that_a_link_has_fallen_behind()
    {
        Subscribe();
        _a.Publish(TopicKind.Channel, "news"u8, new byte[1 << 20], out bool isCongested);
        Assert.False(isCongested);
        _a.Publish(TopicKind.Channel, "news"u8, new byte[4 << 20], out isCongested);
        Assert.True(isCongested);
    }

    private static PeerBroker Attach(Broker broker) => broker.Attach(Guid.Empty, () => { });

    private long Publish(string channel, string payload) =>
        _a.Publish(TopicKind.Channel, Encoding.ASCII.GetBytes(channel), Encoding.ASCII.GetBytes(payload), out _);

    private void Subscribe()
    {
        _b.Subscribe(_client, TopicKind.Channel, "news"u8);
        Exchange();
    }

    private void Break()
    {
        _toA.Lost();
        _toB.Lost();
    }

    private void Connect()
    {
        _toA.Reached();
        _toB.Reached();
        Exchange();
    }

    private void Exchange(Func<bool>? loses = null)
    {
        while (Carry(_toB, _toA, loses) | Carry(_toA, _toB, loses))
        {
        }
    }

    private static bool Carry(PeerBroker from, PeerBroker to, Func<bool>? loses)
    {
        using var item = new WireWriter();
        if (!from.TryWrite(item)) return false;
        if (loses?.Invoke() != true) to.Receive(item.ToArray());
        return true;
    }

    private sealed class Client : ISubscriber, IKeyListener
    {
        public List<string> Seen { get; } = [];

        public void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message) =>
            Seen.Add(Encoding.ASCII.GetString(message.Payload));

        public void EndAsTooCostly() => Seen.Add("ended");

        public void Changed(int shard, Guid writer, KeyList keys)
        {
            foreach (var key in keys) Seen.Add(Encoding.ASCII.GetString(key));
        }

        public void Read(int shard, Guid reader, ReadOnlySpan<byte> key) => Seen.Add("read");

        public void AllChanged(bool isFlush) => Seen.Add("all");
    }
}
