using Cluster.Commands.Execution;
using Cluster.Server.Api.Recovery;
using ClusterConnections;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>The value of a field, the score of a member, or nothing for a member of a set.</summary>
/// <param name="ExpiresAt">In ms since 1970; 0 for never.</param>
internal sealed record ElementValue(byte[] Bytes, long ExpiresAt)
{
    public bool Equals(ElementValue? other) => other is not null && ExpiresAt == other.ExpiresAt && Bytes.SequenceEqual(other.Bytes);

    public override int GetHashCode() => HashCode.Combine(Bytes.Length, ExpiresAt);
}

/// <summary>What some keys have for one element, and the guards that hold while it stays so.</summary>
/// <param name="Value">Null if it is missing.</param>
/// <param name="HasOtherType">The key is no longer that kind of collection.</param>
internal sealed record ElementReading(ElementValue? Value, WriteGuard[] Guards, bool HasOtherType);

/// <summary>Reads and writes single elements of one hash, set or sorted set.</summary>
internal sealed class ElementCommands(KeyType type, int database, byte[] key)
{
    public string Noun => type == KeyType.Hash ? "field" : "member";

    public List<ElementReading> Read(IKeyCommands source, IReadOnlyList<byte[]> elements)
    {
        var probes = elements.Select(ProbesOf).ToList();
        var replies = source.Run(database, [.. probes.SelectMany(commands => commands)]);
        return probes is [] ? [] : [.. probes.Zip(replies.Chunk(probes[0].Length), ReadingOf)];
    }

    /// <param name="value">Null removes the element.</param>
    public GuardedWrite Write(byte[] element, ElementValue? value, WriteGuard[] guards)
    {
        var command = (type, value) switch
        {
            (KeyType.Hash, null) => KeyCommand.Of("HDEL", key, element),
            (KeyType.Hash, { ExpiresAt: 0 }) => KeyCommand.Of("HSET", key, element, value.Bytes),
            (KeyType.Hash, _) => KeyCommand.Of("HSETEX", key, "PXAT", value.ExpiresAt, "FIELDS", 1, element, value.Bytes),
            (KeyType.Set, null) => KeyCommand.Of("SREM", key, element),
            (KeyType.Set, _) => KeyCommand.Of("SADD", key, element),
            (_, null) => KeyCommand.Of("ZREM", key, element),
            _ => KeyCommand.Of("ZADD", key, value.Bytes, element),
        };
        return new GuardedWrite(key, guards, [command]);
    }

    private KeyCommand[] ProbesOf(byte[] element) => type switch
    {
        KeyType.Hash => [KeyCommand.Of("HGET", key, element), KeyCommand.Of("HPEXPIRETIME", key, "FIELDS", 1, element)],
        KeyType.Set => [KeyCommand.Of("SISMEMBER", key, element)],
        _ => [KeyCommand.Of("ZSCORE", key, element)],
    };

    private ElementReading ReadingOf(KeyCommand[] probes, RespReply[] replies)
    {
        if (replies.Any(reply => reply.IsError)) return new ElementReading(null, [], HasOtherType: true);
        var value = replies[0] switch
        {
            { Kind: '_' } or { Kind: ':', Number: 0 } => null,
            { Kind: ':' } => new ElementValue([], 0),
            var found => new ElementValue(found.Bytes, type == KeyType.Hash ? Math.Max(0, replies[1][0].Number) : 0),
        };
        return new ElementReading(value, [.. probes.Zip(replies, WriteGuard.Of)], HasOtherType: false);
    }
}
