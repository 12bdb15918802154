using Cluster.Server.Redis.PubSub;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// The library subscribes to key events at each node that it takes for a primary, and often forgets to unsubscribe later.
/// Invariant: a subscription is muted only while the client has the same one at its primary.
/// </summary>
internal sealed class KeyEventFilter(ClientTopics topics)
{
    private (TopicKind Kind, byte[] Name, byte[] Announced)[] _subscriptions = [];
    private (Subscriber? Subscriber, int Version) _read;

    /// <param name="subscriber">Null if the client has no subscriptions here.</param>
    /// <param name="primary">Null if this node is the primary.</param>
    public void Update(Subscriber? subscriber, Guid? primary)
    {
        if (_read != (subscriber, subscriber?.Version ?? 0)) Read(subscriber);
        foreach (var (kind, name, announced) in _subscriptions)
            subscriber!.SetMuted(kind, name, primary is { } node && topics.IsAt(node, announced));
    }

    /// <summary>The library sends a channel of a single key to only one node.</summary>
    private static bool GoesToEachPrimary(TopicKind kind, byte[] name) =>
        name.AsSpan().StartsWith(kind == TopicKind.Pattern ? "__key"u8 : "__keyevent"u8);

    private void Read(Subscriber? subscriber)
    {
        var (earlier, earlierSubscriber) = (_subscriptions, _read.Subscriber);
        _read = (subscriber, subscriber?.Version ?? 0);
        var found = subscriber?.Find(GoesToEachPrimary) ?? [];
        _subscriptions = [.. found.Select(one => (one.Kind, one.Name, topics.NameOfSubscription(one.Kind, one.Name)))];
        foreach (var (_, _, announced) in _subscriptions) topics.Announce(announced, holds: true);
        var kept = _subscriptions.Select(one => Convert.ToHexString(one.Announced)).ToHashSet();
        foreach (var (kind, name, announced) in earlier)
        {
            if (!kept.Contains(Convert.ToHexString(announced))) topics.Announce(announced, holds: false);
            if (earlierSubscriber != subscriber) earlierSubscriber!.SetMuted(kind, name, isMuted: false);
        }
    }
}
