using Cluster.Commands.Requests;

namespace Cluster.Commands.Table;

/// <summary>What a command's lookup of a key counts as.</summary>
[Flags]
internal enum KeyAccess : byte
{
    None = 0,

    /// <summary>A hit or a miss.</summary>
    Counts = 1,

    /// <summary>A use, which protects the key from eviction.</summary>
    Touches = 2,
    Read = Counts | Touches,

    /// <summary>TOUCH, which CLIENT NO-TOUCH does not affect.</summary>
    Touch = Read | 4,
}

/// <summary>How `maxmemory` treats each command (docs/redis/eviction.md).</summary>
internal static class MemoryRules
{
    /// <summary>Clients compare the whole text.</summary>
    public const string Full = "OOM command not allowed when used memory > 'maxmemory'.";

    /// <summary>The writes that a full cluster accepts, besides those with the traits Removes and Moves. Scripts have own rules.</summary>
    private static readonly HashSet<string> Accepted =
    [
        "expire", "pexpire", "expireat", "pexpireat", "persist", "getex", "getdel", "rename", "renamenx", "move", "xgroup",
        "hexpire", "hpexpire", "hexpireat", "hpexpireat", "hpersist", "hgetex", "eval", "evalsha", "fcall", "import.apply",
    ];

    /// <summary>Redis's flag `denyoom`.</summary>
    public static bool AddsData(string name, CommandTraits traits, KeyPositions keys) => name is "function|load" or "function|restore"
        || ((traits & (CommandTraits.Write | CommandTraits.Removes | CommandTraits.Moves)) == CommandTraits.Write && HasKeys(keys)
            && !Accepted.Contains(name.Split('|')[0]) && !name.StartsWith("journal.", StringComparison.Ordinal));

    public static bool AddsData(KeyAction action) =>
        action is KeyAction.Set or KeyAction.Increment or KeyAction.Append or KeyAction.SetRange;

    public static KeyAccess AccessOf(string name, CommandTraits traits, KeyPositions keys) => name switch
    {
        "exists" or "type" or "ttl" or "pttl" or "expiretime" or "pexpiretime" => KeyAccess.Counts,
        "touch" => KeyAccess.Touch,
        "getset" or "getdel" or "getex" or "hgetex" => KeyAccess.Read,
        _ when name is "object" or "memory" || !HasKeys(keys) => KeyAccess.None,
        _ => (traits & CommandTraits.Write) != 0 ? KeyAccess.Touches : KeyAccess.Read,
    };

    public static KeyAccess AccessOf(in KeyRequest request) => request.Action switch
    {
        KeyAction.Exists when request.HasAny(KeyOptions.Touches) => KeyAccess.Touch,
        KeyAction.Set when request.HasAny(KeyOptions.ReturnOld) => KeyAccess.Read,
        KeyAction.Exists or KeyAction.TimeToLive => KeyAccess.Counts,
        KeyAction.Get or KeyAction.GetRange or KeyAction.Length or KeyAction.GetDelete or KeyAction.GetExpire => KeyAccess.Read,
        _ => KeyAccess.Touches,
    };

    private static bool HasKeys(KeyPositions keys) => keys.First > 0 || keys.IsMovable;
}
