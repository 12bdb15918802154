using System.Text;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>
/// Collects a handler's writes of keys. They run later, in order, and take effect together or not at all. So a read elsewhere does not
/// see them yet: count with the increments, not with a read and a write.
/// </summary>
public sealed class KeyWriter
{
    private readonly string _hashTag;
    private readonly bool _isReset;

    internal KeyWriter(string hashTag, bool isReset)
    {
        _hashTag = hashTag;
        _isReset = isReset;
    }

    /// <summary>Each command is the number of its words, and then those.</summary>
    internal List<RedisValue> Commands { get; } = [];

    internal HashSet<string> CommandNames { get; } = [];

    internal List<byte[]> Keys { get; } = [];

    internal List<string> DeletedPrefixes { get; } = [];

    public KeyWriter StringSet(RedisKey key, RedisValue value, TimeSpan? expiry = null) => expiry is { } time
        ? Execute("SET", key, value, "PX", (long)Math.Ceiling(time.TotalMilliseconds))
        : Execute("SET", key, value);

    public KeyWriter StringIncrement(RedisKey key, long amount = 1) => Execute("INCRBY", key, amount);

    public KeyWriter HashSet(RedisKey key, RedisValue field, RedisValue value) => Execute("HSET", key, field, value);

    public KeyWriter HashIncrement(RedisKey key, RedisValue field, long amount = 1) => Execute("HINCRBY", key, field, amount);

    public KeyWriter HashDelete(RedisKey key, RedisValue field) => Execute("HDEL", key, field);

    public KeyWriter KeyDelete(RedisKey key) => Execute("DEL", key);

    /// <summary>Any command whose first argument is a key, such as <c>Execute("ZINCRBY", key, 1, member)</c>.</summary>
    public KeyWriter Execute(string command, RedisKey key, params ReadOnlySpan<RedisValue> arguments)
    {
        ArgumentException.ThrowIfNullOrEmpty(command);
        byte[] name = (byte[]?)key ?? throw new ArgumentNullException(nameof(key));
        RequireHashTag(name, nameof(key));
        foreach (var argument in arguments)
            if (argument.IsNull) throw new ArgumentException($"An argument of {command} is null.", nameof(arguments));
        Keys.Add(name);
        CommandNames.Add(command);
        Commands.AddRange([2 + arguments.Length, command, name, .. arguments]);
        return this;
    }

    /// <summary>Only in a reset: deletes all keys that begin with the prefix, before the other writes. It scans the database.</summary>
    public KeyWriter DeleteAll(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (!_isReset) throw new InvalidOperationException("DeleteAll takes several steps, so only a reset may call it.");
        RequireHashTag(Encoding.UTF8.GetBytes(prefix), nameof(prefix));
        DeletedPrefixes.Add(prefix);
        return this;
    }

    /// <summary>A cluster with one shard would take any key, and the subscription would fail only after a resharding.</summary>
    private void RequireHashTag(ReadOnlySpan<byte> key, string parameter)
    {
        if (key.IndexOf((byte)'{') is >= 0 and var open && key[open..].StartsWith(Encoding.UTF8.GetBytes($"{{{_hashTag}}}"))) return;
        throw new ArgumentException($"Each key of this subscription needs the hash tag {{{_hashTag}}}.", parameter);
    }
}
