using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Actors.Shards;

public delegate void KeyHandler(ICommandSink sink, CommandArguments arguments);

/// <summary>
/// A command that has a <see cref="CommandKind"/> of its own. Unlike a <see cref="DataCommand"/> it is parsed before it is sent, works at
/// every feature level, and streams large values.
/// </summary>
public sealed class KeyCommand(
    string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary, KeyHandler handler)
    : CommandInfo(name, arity, traits, keys, syntax, summary)
{
    private const string Times = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";
    private const string Condition = "[NX | XX | GT | LT]";
    private const string Many = "key [key ...]";

    public static readonly KeyCommand[] All =
    [
        .. InGroup<KeyCommand>(CommandGroup.String,
        [
            new("get", 2, FastRead, OneKey, "key", "Returns the value of a key.", StringCommands.Get),
            new("set", -3, Write, OneKey, $"key value [NX | XX] [GET] [{Times} | KEEPTTL]",
                "Sets the value of a key, with an optional expiry and condition.", StringCommands.Set),
            new("mget", -2, FastRead, AllKeys, Many, "Returns the values of keys; atomic per shard.", PerKey(CommandKind.Get)),
            new("mset", -3, Write, new(1, -1, 2), "key value [key value ...]", "Sets keys of one shard atomically.",
                StringCommands.SetMany),
            new("setnx", 3, FastWrite, OneKey, "key value", "Sets the value of a key that does not exist.", StringCommands.SetIfAbsent),
            new("setex", 4, Write, OneKey, "key seconds value", "Sets the value of a key and its time to live in seconds.",
                StringCommands.SetSeconds),
            new("psetex", 4, Write, OneKey, "key milliseconds value", "Sets the value of a key and its time to live in milliseconds.",
                StringCommands.SetMillis),
            new("getset", 3, FastWrite, OneKey, "key value", "Sets the value of a key and returns the previous value.",
                StringCommands.GetSet),
            new("getdel", 2, FastWrite, OneKey, "key", "Returns the value of a key and deletes it.", StringCommands.GetDelete),
            new("getex", -2, FastWrite, OneKey, $"key [{Times} | PERSIST]", "Returns the value of a key and sets or removes its expiry.",
                StringCommands.GetExpire),
            new("incr", 2, FastWrite, OneKey, "key", "Adds one to a key's integer value.", StringCommands.Increment),
            new("decr", 2, FastWrite, OneKey, "key", "Subtracts one from a key's integer value.", StringCommands.Decrement),
            new("incrby", 3, FastWrite, OneKey, "key increment", "Adds a number to a key's integer value.", StringCommands.IncrementBy),
            new("decrby", 3, FastWrite, OneKey, "key decrement", "Subtracts a number from a key's integer value.",
                StringCommands.DecrementBy),
            new("append", 3, FastWrite, OneKey, "key value", "Appends to the value of a key.", StringCommands.Append),
            new("strlen", 2, FastRead, OneKey, "key", "Returns the length of a value.", StringCommands.Length),
            new("getrange", 4, ReadOnly, OneKey, "key start end", "Returns a part of a value.", StringCommands.GetRange),
            new("substr", 4, ReadOnly, OneKey, "key start end", "The old name of GETRANGE.", StringCommands.GetRange),
            new("setrange", 4, Write, OneKey, "key offset value", "Overwrites a part of a value.", StringCommands.SetRange),
        ]),
        .. InGroup<KeyCommand>(CommandGroup.Generic,
        [
            new("del", -2, Write, AllKeys, Many, "Deletes keys; atomic per shard.", PerKey(CommandKind.Delete)),
            new("unlink", -2, FastWrite, AllKeys, Many, "Deletes keys; atomic per shard.", PerKey(CommandKind.Delete)),
            new("exists", -2, FastRead, AllKeys, Many, "Counts which of the keys exist; atomic per shard.", PerKey(CommandKind.Exists)),
            new("touch", -2, FastRead, AllKeys, Many, "Counts which of the keys exist; atomic per shard.", PerKey(CommandKind.Exists)),
            new("expire", -3, FastWrite, OneKey, $"key seconds {Condition}", "Sets a key's time to live in seconds.",
                ExpiryCommands.Expire),
            new("pexpire", -3, FastWrite, OneKey, $"key milliseconds {Condition}", "Sets a key's time to live in milliseconds.",
                ExpiryCommands.ExpireMillis),
            new("expireat", -3, FastWrite, OneKey, $"key unix-time-seconds {Condition}", "Sets a key's expiry in seconds since 1970.",
                ExpiryCommands.ExpireAt),
            new("pexpireat", -3, FastWrite, OneKey, $"key unix-time-milliseconds {Condition}",
                "Sets a key's expiry in milliseconds since 1970.", ExpiryCommands.ExpireAtMillis),
            new("ttl", 2, FastRead, OneKey, "key", "Returns a key's remaining time to live in seconds.", ExpiryCommands.TimeToLive),
            new("pttl", 2, FastRead, OneKey, "key", "Returns a key's remaining time to live in milliseconds.",
                ExpiryCommands.TimeToLiveMillis),
            new("expiretime", 2, FastRead, OneKey, "key", "Returns a key's expiry in seconds since 1970.", ExpiryCommands.ExpireTime),
            new("pexpiretime", 2, FastRead, OneKey, "key", "Returns a key's expiry in milliseconds since 1970.",
                ExpiryCommands.ExpireTimeMillis),
            new("persist", 2, FastWrite, OneKey, "key", "Removes a key's expiry.", ExpiryCommands.Persist),
        ]),
    ];

    public KeyHandler Handler { get; } = handler;

    private static KeyHandler PerKey(CommandKind kind) => (sink, arguments) => sink.PerKey(kind, arguments);
}
