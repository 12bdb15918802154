using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Access;

/// <summary>The ACL categories of Redis, in its order. In lower case their names are those of the rules.</summary>
[Flags]
internal enum AclCategory
{
    None = 0,
    Keyspace = 1 << 0,
    Read = 1 << 1,
    Write = 1 << 2,
    Set = 1 << 3,
    SortedSet = 1 << 4,
    List = 1 << 5,
    Hash = 1 << 6,
    String = 1 << 7,
    Bitmap = 1 << 8,
    HyperLogLog = 1 << 9,
    Geo = 1 << 10,
    Stream = 1 << 11,
    PubSub = 1 << 12,
    Admin = 1 << 13,
    Fast = 1 << 14,
    Slow = 1 << 15,
    Blocking = 1 << 16,
    Dangerous = 1 << 17,
    Connection = 1 << 18,
    Transaction = 1 << 19,
    Scripting = 1 << 20,
    Json = 1 << 21,
}

/// <summary>Derives the categories of a command from its group and its traits.</summary>
internal static class AclCategories
{
    public static readonly (AclCategory Category, string Name)[] All =
        [.. Enum.GetValues<AclCategory>().Skip(1).Select(category => (category, category.ToString().ToLowerInvariant()))];

    /// <summary>Returns <see cref="AclCategory.None"/> for an unknown name.</summary>
    public static AclCategory Find(string name) =>
        Array.Find(All, entry => entry.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Category;

    public static AclCategory Of(CommandInfo command)
    {
        var traits = command.Traits;
        var categories = ByTopic(command) | ((traits & CommandTraits.Fast) != 0 ? AclCategory.Fast : AclCategory.Slow);
        if (WritesItself(command)) categories |= AclCategory.Write;
        if ((traits & CommandTraits.ReadOnly) != 0 && command.Group != CommandGroup.Scripting) categories |= AclCategory.Read;
        if ((traits & CommandTraits.Admin) != 0) categories |= AclCategory.Admin | AclCategory.Dangerous;
        if ((traits & CommandTraits.Dangerous) != 0) categories |= AclCategory.Dangerous;
        if ((traits & CommandTraits.Blocking) != 0 && command.Keys != KeyPositions.NoKey) categories |= AclCategory.Blocking;
        return categories;
    }

    /// <summary>
    /// Whether Redis calls it a write. Here scripts and their messages are writes too, because only a leader can run them. But a script
    /// changes keys only through the commands that it calls, and those are checked. FUNCTION LOAD itself writes.
    /// </summary>
    public static bool WritesItself(CommandInfo command) =>
        command.IsWrite && command.Group != CommandGroup.PubSub && (command.Group != CommandGroup.Scripting || command.Name.Contains('|'));

    private static AclCategory ByTopic(CommandInfo command) => command.Name switch
    {
        "sort" or "sort_ro" => AclCategory.Set | AclCategory.SortedSet | AclCategory.List | AclCategory.Dangerous,
        "keys" or "restore" or "flushall" or "flushdb" or "swapdb" => AclCategory.Keyspace | AclCategory.Dangerous,
        "dbsize" or "dump.part" => AclCategory.Keyspace,
        "role" or "lastsave" => AclCategory.Admin | AclCategory.Dangerous,
        "wait" or "waitaof" or "readonly" or "readwrite" or "asking" => AclCategory.Connection,
        "cluster|policy" or "cluster|session" or "cluster|scope" or "cluster|bookmark" or "cluster|waitbookmark" or "cluster|staleness"
            or "cluster|maxstaleness" or "cluster|history" => AclCategory.Connection,
        var name when name.StartsWith("command", StringComparison.Ordinal) => AclCategory.Connection,
        _ => ByGroup(command.Group),
    };

    private static AclCategory ByGroup(CommandGroup group) => group switch
    {
        CommandGroup.Connection => AclCategory.Connection,
        CommandGroup.Generic => AclCategory.Keyspace,
        CommandGroup.String => AclCategory.String,
        CommandGroup.Bitmap => AclCategory.Bitmap,
        CommandGroup.HyperLogLog => AclCategory.HyperLogLog,
        CommandGroup.Hash => AclCategory.Hash,
        CommandGroup.List => AclCategory.List,
        CommandGroup.Set => AclCategory.Set,
        CommandGroup.SortedSet => AclCategory.SortedSet,
        CommandGroup.Geo => AclCategory.Geo,
        CommandGroup.Stream => AclCategory.Stream,
        CommandGroup.Json => AclCategory.Json,
        CommandGroup.Transactions => AclCategory.Transaction,
        CommandGroup.Scripting => AclCategory.Scripting,
        CommandGroup.PubSub => AclCategory.PubSub,
        _ => AclCategory.None,
    };
}
