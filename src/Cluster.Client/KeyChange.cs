using Cluster.Feed;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>A change of one key, as docs/operations/feed.md lists them.</summary>
public sealed class KeyChange
{
    private readonly FeedChange _change;

    internal KeyChange(FeedChange change)
    {
        _change = change;
        Key = change.Key.ToArray();
        Arguments = [.. change.Arguments.Select(static argument => (RedisValue)argument)];
    }

    /// <summary>In lower case, such as "set", "hset" or "del". A "flush" and a "swapdb" have no key.</summary>
    public string Operation => _change.Operation;

    public RedisKey Key { get; }

    /// <summary>Those of the Redis command with the operation's name, without the key.</summary>
    public IReadOnlyList<RedisValue> Arguments { get; }

    /// <inheritdoc cref="FeedChange.Time"/>
    public DateTimeOffset? Time => _change.Time;

    /// <inheritdoc cref="FeedChange.Flushes"/>
    public bool Flushes(RedisKey key) => _change.Flushes((byte[]?)key);

    /// <inheritdoc cref="FeedChange.ToString"/>
    public override string ToString() => _change.ToString();
}
