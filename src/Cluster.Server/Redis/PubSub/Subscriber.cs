using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

/// <summary>
/// A connection's subscriptions. Its writer changes them in the order of the replies. Its reader looks at them only when no change is in
/// flight. Other threads take the lock.
/// </summary>
internal sealed class Subscriber(Broker broker, ClientSession session, ConnectionLane lane, RespServices services) : ISubscriber
{
    /// <summary>The memory of a subscription besides its name, on this node.</summary>
    private const int OverheadBytes = 320;

    /// <summary>From this size on, all subscribers share one copy of a payload.</summary>
    private const int SharedBytesMin = 16 << 10;

    private readonly Lock _lock = new();
    private readonly TopicTable<bool> _topics = new();
    private readonly PushQueue _pushes = session.Connection!.Pushes;

    /// <summary>Null until a subscription is muted.</summary>
    private volatile TopicTable<bool>? _muted;

    private int _version;

    /// <summary>Changes with each subscription that comes or goes. Any thread.</summary>
    public int Version => Volatile.Read(ref _version);

    public bool HasAny => Count(TopicKind.Channel) + Count(TopicKind.Pattern) + Count(TopicKind.ShardChannel) > 0;

    public int Count(TopicKind kind) => _topics.All(kind).Count;

    /// <summary>The number in a confirmation. Shard channels are counted apart from the others.</summary>
    public int CountWith(TopicKind kind) =>
        kind == TopicKind.ShardChannel ? Count(kind) : Count(TopicKind.Channel) + Count(TopicKind.Pattern);

    public byte[][] Names(TopicKind kind) => [.. _topics.All(kind).Keys];

    /// <summary>Any thread.</summary>
    public bool IsAllowedBy(Permissions permissions)
    {
        lock (_lock)
        {
            return Enum.GetValues<TopicKind>()
                .All(kind => Names(kind).All(name => permissions.AllowChannel(name, kind == TopicKind.Pattern)));
        }
    }

    /// <summary>Among the channels and patterns. Any thread.</summary>
    public List<(TopicKind Kind, byte[] Name)> Find(Func<TopicKind, byte[], bool> matches)
    {
        List<(TopicKind, byte[])> found = [];
        lock (_lock)
        {
            foreach (var kind in (ReadOnlySpan<TopicKind>)[TopicKind.Channel, TopicKind.Pattern])
                foreach (byte[] name in _topics.All(kind).Keys)
                    if (matches(kind, name)) found.Add((kind, name));
        }

        return found;
    }

    /// <summary>A muted subscription delivers nothing. Any thread.</summary>
    public void SetMuted(TopicKind kind, ReadOnlySpan<byte> name, bool isMuted)
    {
        lock (_lock)
        {
            if (isMuted && _topics[kind].ContainsKey(name)) (_muted ??= new())[kind].TryAdd(name, true);
            else _muted?[kind].Remove(name);
        }
    }

    public void Add(TopicKind kind, ReadOnlySpan<byte> name)
    {
        lock (_lock)
            if (!_topics[kind].TryAdd(name, true)) return;
        Interlocked.Increment(ref _version);
        // The user's rules may have changed since the command was checked.
        if (session.User.Restrictions?.AllowChannel(name, kind == TopicKind.Pattern) == false) session.Connection!.Close();
        lane.Charge(2 * name.Length + OverheadBytes);
        broker.Subscribe(this, kind, name);
    }

    public void Remove(TopicKind kind, ReadOnlySpan<byte> name)
    {
        lock (_lock)
            if (!_topics[kind].Remove(name)) return;
        SetMuted(kind, name, isMuted: false);
        Interlocked.Increment(ref _version);
        lane.Charge(-(2 * name.Length + OverheadBytes));
        broker.Unsubscribe(this, kind, name);
    }

    public void RemoveAll()
    {
        foreach (var kind in Enum.GetValues<TopicKind>())
            foreach (byte[] name in Names(kind)) Remove(kind, name);
    }

    public void EndAsTooCostly() => _pushes.Drop("the client's patterns take too long to match");

    public void JoinedElsewhere(ReadOnlySpan<byte> shardChannel)
    {
        if (ClientLibraries.LeavesShardChannelsBehind(session) && services.Backend is { } backend
            && backend.Directory[backend.Router.Map.ShardOf(0, shardChannel)].Leadership.Leader != services.NodeId)
            _pushes.Drop("the leader of a shard channel has changed, and ioredis would get its messages from both nodes");
    }

    public void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message)
    {
        if (IsMuted(kind, topic) || !_pushes.TryBegin(message.Channel.Length + message.Payload.Length)) return;
        var output = new RespOutput(_pushes, session.Protocol);
        try
        {
            output.PushHeader(kind == TopicKind.Pattern ? 4 : 3);
            output.Bulk(kind switch { TopicKind.Channel => "message"u8, TopicKind.Pattern => "pmessage"u8, _ => "smessage"u8 });
            if (kind == TopicKind.Pattern) output.Bulk(topic);
            output.Bulk(message.Channel);
            if (message.Payload.Length < SharedBytesMin) output.Bulk(message.Payload);
            else _pushes.AddShared(ref output, message.SharePayload());
        }
        finally
        {
            _pushes.End(ref output);
        }
    }

    private bool IsMuted(TopicKind kind, ReadOnlySpan<byte> name)
    {
        if (_muted is not { } muted) return false;
        lock (_lock) return muted[kind].ContainsKey(name);
    }
}
