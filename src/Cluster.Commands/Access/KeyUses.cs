using System.Collections.Frozen;
using static Cluster.Commands.Access.KeyUse;

namespace Cluster.Commands.Access;

/// <summary>What a command does with a key: the flags of Redis's key specifications.</summary>
[Flags]
internal enum KeyUse
{
    None = 0,
    ReadOnly = 1,
    ReadWrite = 2,
    Overwrite = 4,
    Remove = 8,

    /// <summary>Returns or copies some of the value, so it needs the permission to read.</summary>
    Access = 16,
    Update = 32,
    Insert = 64,
    Delete = 128,

    /// <summary>Each of these needs the permission to write.</summary>
    Changes = Update | Insert | Delete,
}

/// <summary>A command that is not listed here needs the permission to read its keys, and to write them if it is a write.</summary>
internal static class KeyUses
{
    private const KeyUse Reads = ReadOnly | KeyUse.Access;
    private const KeyUse Replaces = Overwrite | Update;
    private const KeyUse Takes = ReadWrite | KeyUse.Access | Delete;
    private const KeyUse Modifies = ReadWrite | KeyUse.Access | Update;

    private static readonly (KeyUse Use, string Name)[] Names =
    [
        (ReadOnly, "RO"), (ReadWrite, "RW"), (Overwrite, "OW"), (Remove, "RM"),
        (KeyUse.Access, "access"), (Update, "update"), (Insert, "insert"), (Delete, "delete"),
    ];

    private static readonly FrozenDictionary<string, (KeyUse First, KeyUse Others)> ByCommand = new (KeyUse, KeyUse?, string)[]
    {
        (ReadOnly, null, "exists touch type watch strlen hexists hlen hstrlen llen scard sismember zcard xlen memory|usage"),
        (ReadOnly, null, "object|encoding object|freq object|idletime object|refcount"),
        (Reads, null, "xreadgroup pfcount"),
        (ReadWrite | Insert, null, "append hsetnx linsert lpush lpushx rpush rpushx sadd pfadd xgroup|create xgroup|createconsumer"),
        (ReadWrite | Update, null, "expire expireat pexpire pexpireat persist setrange hset hmset lset zadd geoadd"),
        (ReadWrite | Update, null, "xack xadd xclaim xsetid xgroup|setid hexpire hexpireat hpexpire hpexpireat hpersist hsetex"),
        (ReadWrite | Update, null, "xnack xcfgset xidmprecord"),
        (ReadWrite | Delete, null, "hdel lrem ltrim srem zrem zremrangebylex zremrangebyrank zremrangebyscore"),
        (ReadWrite | Delete, null, "xautoclaim xdel xdelex xackdel xtrim xgroup|delconsumer xgroup|destroy"),
        (Remove | Delete, null, "del unlink"),
        (Replaces, null, "mset msetex setex psetex restore restore-asking"),
        (Overwrite | Insert, null, "setnx msetnx"),
        (Takes, null, "getdel lpop rpop lmpop blpop brpop blmpop spop zpopmin zpopmax zmpop bzpopmin bzpopmax bzmpop"),
        (Takes, ReadWrite | Insert, "lmove blmove rpoplpush brpoplpush smove"),
        (Takes, null, "hgetdel delifeq delex"),
        (Takes, Replaces, "rename"),
        (Takes, Overwrite | Insert, "renamenx"),
        (Reads, Replaces, "copy sort georadius georadiusbymember"),
        (Replaces, Reads, "bitop sdiffstore sinterstore sunionstore zdiffstore zinterstore zunionstore zrangestore geosearchstore"),
        (ReadWrite | KeyUse.Access | Insert, Reads, "pfmerge"),
    }.SelectMany(row => row.Item3.Split(' ').Select(name => KeyValuePair.Create(name, (row.Item1, row.Item2 ?? row.Item1))))
        .ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>The uses of the first key and of all others, whatever the options are.</summary>
    public static (KeyUse First, KeyUse Others) Of(CommandInfo command) =>
        ByCommand.TryGetValue(command.Name, out var uses) ? uses : command.IsWrite ? (Modifies, Modifies) : (Reads, Reads);

    /// <summary>SET without GET or a comparison reads nothing, and BITFIELD with only GET writes nothing.</summary>
    public static (KeyUse First, KeyUse Others) Of(CommandInfo command, CommandArguments arguments) => command.Name switch
    {
        "set" when !ReadsValue(arguments) => (Replaces, Replaces),
        "bitfield" when HasOnlyGets(arguments) => (Reads, Reads),
        _ => Of(command),
    };

    public static string[] NamesOf(KeyUse use) => [.. Names.Where(entry => (use & entry.Use) != 0).Select(entry => entry.Name)];

    private static bool ReadsValue(CommandArguments set)
    {
        for (int i = 3; i < set.Count; i++)
            if (set.Is(i, "GET"u8) || ValueCondition.At(set, i).IsPresent) return true;
        return false;
    }

    private static bool HasOnlyGets(CommandArguments bitfield)
    {
        for (int i = 2; i < bitfield.Count; i += bitfield.Is(i, "GET"u8) ? 3 : 2)
            if (!bitfield.Is(i, "GET"u8) && !bitfield.Is(i, "OVERFLOW"u8)) return false;
        return true;
    }
}
