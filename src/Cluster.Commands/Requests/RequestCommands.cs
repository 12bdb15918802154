using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Requests.KeyOptions;
using static Cluster.Commands.Table.KeyPositions;
using static Cluster.Commands.Requests.KeyRequest;

namespace Cluster.Commands.Requests;

/// <summary>The commands that parse into a <see cref="KeyRequest"/>.</summary>
internal static class RequestCommands
{
    private const string Condition = "[NX | XX | GT | LT]";
    private const string Many = "key [key ...]";
    private const string NotAnInteger = "ERR value is not an integer or out of range";

    public static readonly DataCommand[] OnStrings =
    [
        new("get", 2, FastRead, OneKey, "key", "Returns the value of a key.", Plain(KeyAction.Get)),
        new("set", -3, Write | Combinable, OneKey, $"key value [NX | XX | {ValueCondition.Syntax}] [GET] [{ExpiryTimes.Syntax} | KEEPTTL]",
            "Sets the value of a key, with an optional expiry and condition.", given => WithSetOptions(Put(given, 2), given, 3, "set")),
        new("mget", -2, FastRead, AllKeys, Many, "Returns the values of keys; atomic per shard.", Plain(KeyAction.Get, AnyType)),
        new("mset", -3, Write, new(1, -1, 2), "key value [key value ...]", "Sets keys of one shard atomically.", SetMany),
        new("setnx", 3, FastWrite | Combinable, OneKey, "key value", "Sets the value of a key that does not exist.",
            given => Put(given, 2, IfAbsent) with { RepliesWithInteger = true }),
        new("setex", 4, Write | Combinable, OneKey, "key seconds value", "Sets the value of a key and its time to live in seconds.",
            given => Expiring(Put(given, 3), given[2], ExpiryUnit.Seconds, "setex")),
        new("psetex", 4, Write | Combinable, OneKey, "key milliseconds value",
            "Sets the value of a key and its time to live in milliseconds.",
            given => Expiring(Put(given, 3), given[2], ExpiryUnit.Millis, "psetex")),
        new("getset", 3, FastWrite, OneKey, "key value", "Sets the value of a key and returns the previous value.",
            given => Put(given, 2, ReturnOld)),
        new("getdel", 2, FastWrite, OneKey, "key", "Returns the value of a key and deletes it.", Plain(KeyAction.GetDelete)),
        new("getex", -2, FastWrite, OneKey, $"key [{ExpiryTimes.Syntax} | PERSIST]",
            "Returns the value of a key and sets or removes its expiry.", GetExpire),
        new("incr", 2, FastWrite, OneKey, "key", "Adds one to a key's integer value.", given => Add(given, 1)),
        new("decr", 2, FastWrite, OneKey, "key", "Subtracts one from a key's integer value.", given => Add(given, -1)),
        new("incrby", 3, FastWrite, OneKey, "key increment", "Adds a number to a key's integer value.", IncrementBy),
        new("decrby", 3, FastWrite, OneKey, "key decrement", "Subtracts a number from a key's integer value.", DecrementBy),
        new("append", 3, FastWrite, OneKey, "key value", "Appends to the value of a key.",
            given => new(KeyAction.Append, given[1]) { Value = given[2] }),
        new("strlen", 2, FastRead, OneKey, "key", "Returns the length of a value.", Plain(KeyAction.Length)),
        new("getrange", 4, ReadOnly, OneKey, "key start end", "Returns a part of a value.", GetRange),
        new("substr", 4, ReadOnly, OneKey, "key start end", "The old name of GETRANGE.", GetRange),
        new("setrange", 4, Write, OneKey, "key offset value", "Overwrites a part of a value.", SetRange),
    ];

    public static readonly DataCommand[] OnAnyType =
    [
        new("del", -2, Write | Removes, AllKeys, Many, "Deletes keys; atomic per shard.", Plain(KeyAction.Delete)),
        new("unlink", -2, FastWrite | Removes, AllKeys, Many, "Deletes keys; atomic per shard.", Plain(KeyAction.Delete)),
        new("exists", -2, FastRead, AllKeys, Many, "Counts which of the keys exist; atomic per shard.", Plain(KeyAction.Exists)),
        new("touch", -2, FastRead, AllKeys, Many, "Marks keys as used, and counts those that exist; atomic per shard.",
            Plain(KeyAction.Exists, Touches)),
        new("expire", -3, FastWrite, OneKey, $"key seconds {Condition}", "Sets a key's time to live in seconds.",
            given => Expire(given, ExpiryUnit.Seconds, "expire")),
        new("pexpire", -3, FastWrite, OneKey, $"key milliseconds {Condition}", "Sets a key's time to live in milliseconds.",
            given => Expire(given, ExpiryUnit.Millis, "pexpire")),
        new("expireat", -3, FastWrite, OneKey, $"key unix-time-seconds {Condition}", "Sets a key's expiry in seconds since 1970.",
            given => Expire(given, ExpiryUnit.SecondsSince1970, "expireat")),
        new("pexpireat", -3, FastWrite, OneKey, $"key unix-time-milliseconds {Condition}",
            "Sets a key's expiry in milliseconds since 1970.", given => Expire(given, ExpiryUnit.MillisSince1970, "pexpireat")),
        new("ttl", 2, FastRead, OneKey, "key", "Returns a key's remaining time to live in seconds.", Plain(KeyAction.TimeToLive, Seconds)),
        new("pttl", 2, FastRead, OneKey, "key", "Returns a key's remaining time to live in milliseconds.", Plain(KeyAction.TimeToLive)),
        new("expiretime", 2, FastRead, OneKey, "key", "Returns a key's expiry in seconds since 1970.",
            Plain(KeyAction.TimeToLive, Absolute | Seconds)),
        new("pexpiretime", 2, FastRead, OneKey, "key", "Returns a key's expiry in milliseconds since 1970.",
            Plain(KeyAction.TimeToLive, Absolute)),
        new("persist", 2, FastWrite, OneKey, "key", "Removes a key's expiry.", Plain(KeyAction.Persist)),
    ];

    private static RequestParser Plain(KeyAction action, KeyOptions options = default) => given => new(action, given[1], options);

    private static KeyRequest Put(CommandArguments given, int value, KeyOptions options = default) =>
        new(KeyAction.Set, given[1], options) { Value = given[value] };

    internal static KeyRequest WithSetOptions(KeyRequest set, CommandArguments given, int first, string name)
    {
        int time = 0;
        ExpiryUnit? unit = null;
        for (int i = first; i < given.Count; i++)
        {
            if (given.Is(i, "NX"u8) && !set.HasAny(IfPresent)) set.Options |= IfAbsent;
            else if (given.Is(i, "XX"u8) && !set.HasAny(IfAbsent)) set.Options |= IfPresent;
            else if (!set.Condition.IsPresent && ValueCondition.At(given, i).IsPresent) set.Condition = ValueCondition.At(given, i++);
            else if (given.Is(i, "GET"u8)) set.Options |= ReturnOld;
            else if (given.Is(i, "KEEPTTL"u8) && unit is null) set.Options |= KeepExpiry;
            else if (!set.HasAny(KeepExpiry) && ExpiryTimes.TryUnit(given, i, ref unit)) time = ++i;
            else return Invalid("ERR syntax error");
        }

        if (set.Condition.IsPresent && set.HasAny(IfAbsent | IfPresent)) return Invalid("ERR syntax error");
        return unit is null ? set : Expiring(set, given[time], unit.Value, name);
    }

    private static KeyRequest Expiring(KeyRequest set, ReadOnlySpan<byte> time, ExpiryUnit unit, string name) =>
        !StrictInteger.TryParse(time, out long number) ? Invalid(NotAnInteger)
        : number <= 0 || !ExpiryTimes.TryConvert(number, unit, out long at) ? Invalid($"ERR invalid expire time in '{name}' command")
        : set with { Number = at, Options = set.Options | Expires };

    private static KeyRequest SetMany(CommandArguments given) =>
        given.Count % 2 == 0 ? Invalid("ERR wrong number of arguments for 'mset' command") : Put(given, 2);

    private static KeyRequest GetExpire(CommandArguments given)
    {
        int time = 0;
        bool persists = false;
        ExpiryUnit? unit = null;
        for (int i = 2; i < given.Count; i++)
        {
            if (unit is null && given.Is(i, "PERSIST"u8)) persists = true;
            else if (!persists && ExpiryTimes.TryUnit(given, i, ref unit)) time = ++i;
            else return Invalid("ERR syntax error");
        }

        if (unit is null) return new(persists ? KeyAction.GetExpire : KeyAction.Get, given[1]);

        // A wrong time is an error only if the key exists, so it travels as 0.
        var get = new KeyRequest(KeyAction.GetExpire, given[1], Expires);
        if (!StrictInteger.TryParse(given[time], out long number)) get.Options |= NotANumber;
        else if (number > 0 && ExpiryTimes.TryConvert(number, unit.Value, out long at)) get.Number = at;
        return get;
    }

    private static KeyRequest Add(CommandArguments given, long by) => new(KeyAction.Increment, given[1]) { Number = by };

    private static KeyRequest IncrementBy(CommandArguments given) =>
        StrictInteger.TryParse(given[2], out long by) ? Add(given, by) : Invalid(NotAnInteger);

    private static KeyRequest DecrementBy(CommandArguments given) =>
        !StrictInteger.TryParse(given[2], out long by) ? Invalid(NotAnInteger)
        : by == long.MinValue ? Invalid("ERR decrement would overflow")
        : Add(given, -by);

    private static KeyRequest GetRange(CommandArguments given) =>
        StrictInteger.TryParse(given[2], out long first) && StrictInteger.TryParse(given[3], out long last)
            ? new(KeyAction.GetRange, given[1]) { Number = first, Last = last }
            : Invalid(NotAnInteger);

    private static KeyRequest SetRange(CommandArguments given) =>
        !StrictInteger.TryParse(given[2], out long offset) ? Invalid(NotAnInteger)
        : offset < 0 ? Invalid("ERR offset is out of range")
        : new(KeyAction.SetRange, given[1]) { Number = offset, Value = given[3] };

    private static KeyRequest Expire(CommandArguments given, ExpiryUnit unit, string name)
    {
        var expire = WithExpireOptions(new KeyRequest(KeyAction.Expire, given[1]), given, given.Count);
        if (expire.Error is not null) return expire;
        if (!StrictInteger.TryParse(given[2], out long number)) return Invalid(NotAnInteger);
        return ExpiryTimes.TryConvert(number, unit, out expire.Number) ? expire : Invalid($"ERR invalid expire time in '{name}' command");
    }

    /// <summary>Reads NX, XX, GT and LT from the arguments between the time and <paramref name="end"/>.</summary>
    internal static KeyRequest WithExpireOptions(KeyRequest expire, CommandArguments given, int end)
    {
        for (int i = 3; i < end; i++)
        {
            if (given.Is(i, "NX"u8)) expire.Options |= IfAbsent;
            else if (given.Is(i, "XX"u8)) expire.Options |= IfPresent;
            else if (given.Is(i, "GT"u8)) expire.Options |= IfLater;
            else if (given.Is(i, "LT"u8)) expire.Options |= IfSooner;
            else return Invalid($"ERR Unsupported option {given.Text(i)}");
        }

        if (expire.HasAny(IfAbsent) && expire.HasAny(IfPresent | IfLater | IfSooner))
            return Invalid("ERR NX and XX, GT or LT options at the same time are not compatible");
        if (expire.HasAny(IfLater) && expire.HasAny(IfSooner)) return Invalid("ERR GT and LT options at the same time are not compatible");
        return expire;
    }
}
