using System.Buffers.Binary;
using Cluster.Shards.Threads;

namespace Cluster.Shards.PubSub;

/// <summary>
/// A node's part of publish/subscribe (docs/design/publish-subscribe.md). It knows its own subscribers, and how many each other node has
/// for each topic. A message goes directly to the nodes that have any. Thread-safe: nothing waits while the lock is held.
/// </summary>
internal sealed partial class Broker
{
    public const int ChannelBytesMax = 64 << 10;

    /// <summary>u8 topic kind, i32 number.</summary>
    internal const int TopicFieldBytes = 5;

    private readonly TopicTable<HashSet<ISubscriber>> _subscribers = new();
    private readonly List<PeerBroker> _peers = [];

    /// <summary>The version of the latest SCRIPT FLUSH that this node knows of, or 0.</summary>
    private long _scriptsFlushed;

    /// <summary>Another node has got SCRIPT FLUSH. Called under the lock.</summary>
    public Action? ScriptsFlushed { get; set; }

    internal Lock Lock { get; } = new();

    /// <summary>Other nodes know of it once <see cref="ConfirmAsync"/> has completed.</summary>
    public void Subscribe(ISubscriber subscriber, TopicKind kind, ReadOnlySpan<byte> name)
    {
        lock (Lock)
        {
            var table = _subscribers[kind];
            if (!table.TryGetValue(name, out var subscribers)) table[name] = subscribers = [];
            if (subscribers.Add(subscriber)) Announce(kind, name, subscribers.Count);
        }
    }

    /// <summary>Nothing is delivered for this subscription after the call.</summary>
    public void Unsubscribe(ISubscriber subscriber, TopicKind kind, ReadOnlySpan<byte> name)
    {
        lock (Lock)
        {
            if (!_subscribers[kind].TryGetValue(name, out var subscribers) || !subscribers.Remove(subscriber)) return;
            if (subscribers.Count == 0) _subscribers[kind].Remove(name);
            Announce(kind, name, subscribers.Count);
        }
    }

    /// <summary>Returns the number of receivers on all reachable nodes.</summary>
    /// <param name="isCongested">A link has fallen behind. A publisher that can wait should call <see cref="ConfirmAsync"/>.</param>
    public long Publish(TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload, out bool isCongested)
    {
        var fields = TopicFields(stackalloc byte[TopicFieldBytes], kind, channel.Length);
        isCongested = false;
        lock (Lock)
        {
            long receivers = DeliverLocally(kind, channel, payload);
            foreach (var peer in _peers)
            {
                long count = peer.CountReceivers(kind, channel, out bool mayHaveMore);
                if (count == 0 && !mayHaveMore) continue;
                peer.Send(EntryKind.Message, fields, channel, payload);
                receivers += count;
                isCongested |= peer.IsCongested;
            }

            return receivers;
        }
    }

    /// <summary>What <see cref="Publish"/> would return now.</summary>
    public long CountReceivers(TopicKind kind, ReadOnlySpan<byte> channel)
    {
        lock (Lock)
        {
            long count = CountSubscribers(kind, channel, onAllNodes: false);
            foreach (var peer in _peers) count += peer.CountReceivers(kind, channel, out _);
            return kind == TopicKind.Channel ? count + CountPatternReceivers(channel) : count;
        }
    }

    /// <summary>Completes when every reachable node has handled all that was sent to it before the call.</summary>
    public async Task ConfirmAsync()
    {
        Task all;
        lock (Lock) all = _peers.Count == 0 ? Task.CompletedTask : Task.WhenAll(_peers.Select(peer => peer.Confirmation()).OfType<Task>());
        if (!all.IsCompleted) await AsyncSignal.AfterAsync(all).ConfigureAwait(false);
    }

    public long CountSubscribers(TopicKind kind, ReadOnlySpan<byte> name, bool onAllNodes)
    {
        lock (Lock)
        {
            long count = _subscribers[kind].TryGetValue(name, out var subscribers) ? subscribers.Count : 0;
            foreach (var peer in _peers)
                if (onAllNodes && peer.IsReachable && peer.Subscribers[kind].TryGetValue(name, out int remote)) count += remote;
            return count;
        }
    }

    /// <summary>False for a node that is unreachable.</summary>
    internal bool HasSubscriberAt(Guid node, TopicKind kind, ReadOnlySpan<byte> name)
    {
        lock (Lock)
        {
            foreach (var peer in _peers)
                if (peer.Node == node) return peer.IsReachable && peer.Subscribers[kind].ContainsKey(name);
            return false;
        }
    }

    /// <summary>The number of topics with subscribers on this node.</summary>
    public int CountTopics(TopicKind kind)
    {
        lock (Lock) return _subscribers.All(kind).Count;
    }

    /// <summary>The topics that have subscribers.</summary>
    public HashSet<byte[]> Topics(TopicKind kind, bool onAllNodes)
    {
        var names = new List<byte[]>();
        lock (Lock)
        {
            names.AddRange(_subscribers.All(kind).Keys);
            foreach (var peer in _peers)
                if (onAllNodes && peer.IsReachable) names.AddRange(peer.Subscribers.All(kind).Keys);
        }

        return new HashSet<byte[]>(names, NameComparer.Instance);
    }

    /// <summary>An unreachable peer learns of it when it returns.</summary>
    public void FlushScriptsOfPeers(DateTimeOffset now)
    {
        lock (Lock) SpreadScriptFlush(Math.Max(_scriptsFlushed + 1, now.UtcTicks));
    }

    /// <summary>It is passed on, so a node that reaches any leader learns of it.</summary>
    internal void AdoptScriptFlush(long version)
    {
        if (version <= _scriptsFlushed) return;
        SpreadScriptFlush(version);
        ScriptsFlushed?.Invoke();
    }

    /// <summary>The peer outlives its link, so a node that replaces its ActorSystem continues its streams.</summary>
    /// <param name="wakeLink">Makes the link call <see cref="PeerBroker.TryWrite"/> soon. It runs under the lock.</param>
    internal PeerBroker Attach(Guid node, Action wakeLink)
    {
        lock (Lock)
        {
            if (_peers.Find(known => known.Node == node) is not { } peer)
            {
                _peers.Add(peer = new PeerBroker(this, node));
                peer.Restart();
            }

            peer.WakeLink = wakeLink;
            return peer;
        }
    }

    /// <summary>Forgets the nodes that have left the cluster.</summary>
    internal void KeepPeers(IEnumerable<Guid> nodes)
    {
        lock (Lock)
        {
            foreach (var gone in _peers.ExceptBy(nodes, peer => peer.Node).ToArray())
            {
                gone.Lost();
                _peers.Remove(gone);
            }

            NoteTracking();
        }
    }

    internal void JoinedElsewhere(ReadOnlySpan<byte> shardChannel)
    {
        if (!_subscribers[TopicKind.ShardChannel].TryGetValue(shardChannel, out var subscribers)) return;
        foreach (var subscriber in subscribers) subscriber.JoinedElsewhere(shardChannel);
    }

    internal long DeliverLocally(TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        var message = new Message(channel, payload);
        long receivers = _subscribers[kind].TryGetValue(channel, out var direct) ? Deliver(direct, kind, channel, ref message) : 0;
        return kind == TopicKind.Channel ? receivers + DeliverToPatterns(ref message) : receivers;
    }

    /// <summary>Begins a stream with everything that a peer must know of this node.</summary>
    internal void WriteState(OutgoingStream to)
    {
        Span<byte> fields = stackalloc byte[FlagFieldBytes];
        if (_flagsVersion > 0) to.Append(EntryKind.NotificationFlags, FlagFields(fields));
        if (_scriptsFlushed > 0) to.Append(EntryKind.ScriptsFlushed, FlushFields(fields));
        if (KeyListener is not null) to.Append(EntryKind.Tracking, [1]);
        foreach (var kind in Enum.GetValues<TopicKind>())
        {
            foreach (var (name, subscribers) in _subscribers.All(kind))
                to.Append(EntryKind.Subscribers, TopicFields(fields, kind, subscribers.Count), name);
        }
    }

    private static int Deliver(HashSet<ISubscriber> subscribers, TopicKind kind, ReadOnlySpan<byte> topic, ref Message message)
    {
        foreach (var subscriber in subscribers) subscriber.Deliver(kind, topic, ref message);
        return subscribers.Count;
    }

    private void Announce(TopicKind kind, ReadOnlySpan<byte> name, int subscribers)
    {
        var fields = TopicFields(stackalloc byte[TopicFieldBytes], kind, subscribers);
        foreach (var peer in _peers) peer.Send(EntryKind.Subscribers, fields, name);
    }

    private void SpreadScriptFlush(long version)
    {
        _scriptsFlushed = version;
        foreach (var peer in _peers) peer.Send(EntryKind.ScriptsFlushed, FlushFields(new byte[sizeof(long)]));
    }

    private Span<byte> FlushFields(Span<byte> to)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, _scriptsFlushed);
        return to[..sizeof(long)];
    }

    private static Span<byte> TopicFields(Span<byte> to, TopicKind kind, int number)
    {
        to[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(to[1..], number);
        return to[..TopicFieldBytes];
    }
}
