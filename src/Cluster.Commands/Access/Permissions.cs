using System.Text;

namespace Cluster.Commands.Access;

/// <summary>What a user may do. A command runs if one selector allows it with all its keys and channels. Immutable.</summary>
/// <param name="selectors">The first one holds the rules outside parentheses.</param>
internal sealed class Permissions(string user, Selector[] selectors)
{
    public string User => user;

    public IReadOnlyList<Selector> Selectors => selectors;

    public bool AllowEverything { get; } = selectors.Any(selector => selector.AllowsEverything);

    /// <summary>For the leader that runs a script of this user: a line with the name, then one per selector.</summary>
    public byte[] Encoded => field ??= Encoding.Latin1.GetBytes(user + "\n" + string.Join<Selector>('\n', selectors));

    /// <summary>Reads <see cref="Encoded"/>. A selector with a rule that this build does not know allows nothing.</summary>
    public static Permissions Decode(ReadOnlySpan<byte> encoded)
    {
        string[] lines = Encoding.Latin1.GetString(encoded).Split('\n');
        Selector[] selectors = [new(), .. lines.Skip(1).Select(line =>
        {
            var selector = new Selector();
            return line.Split(' ').All(rule => selector.Apply(rule) is null) ? selector : new Selector();
        })];
        return new Permissions(lines[0], selectors);
    }

    /// <summary>Returns null if the command is allowed. Otherwise it returns the denial of the selector that came farthest.</summary>
    /// <param name="keys">Working space, whose content is replaced.</param>
    /// <param name="databases">How many there are.</param>
    public Denial? Check(
        CommandInfo command, CommandArguments arguments, List<int> keys, int database = 0, int databases = Keys.Databases.CountMax)
    {
        if ((command.Traits & CommandTraits.NoAuth) != 0) return null;
        var named = SubcommandTable.Resolve(command, arguments);
        var categories = AclCategories.Of(named);
        // Shard channels are routed like keys, but they are none.
        (named.Group == CommandGroup.PubSub ? KeyPositions.NoKey : named.Keys).Find(arguments, keys);
        var farthest = new Denial(DenialReason.Command, named, 0);
        foreach (var selector in selectors)
        {
            if (!selector.AllowsCommand(command.Name, categories, arguments)) continue;
            var found = selector.Databases.Check(named, categories, arguments, database, databases)
                ?? CheckKeys(selector, named, arguments, keys) ?? CheckChannels(selector, named, arguments)
                ?? CheckSort(selector, named, arguments);
            if (found is not { } denial) return null;
            if ((denial.Reason, denial.Argument).CompareTo((farthest.Reason, farthest.Argument)) > 0) farthest = denial;
        }

        return farthest;
    }

    public bool AllowChannel(ReadOnlySpan<byte> channel, bool isPattern)
    {
        foreach (var selector in selectors)
            if (selector.AllowsChannel(channel, isPattern)) return true;
        return false;
    }

    /// <summary>For reads that are no commands, such as those of a change feed.</summary>
    internal bool AllowRead(int database, ReadOnlySpan<byte> key)
    {
        foreach (var selector in selectors)
            if (selector.Databases.Allow(database) && selector.AllowsKey(key, KeyUse.Access)) return true;
        return false;
    }

    internal bool AllowReadOfAll(int database) => selectors.Any(selector => selector.Databases.Allow(database) && selector.ReadsAllKeys);

    /// <summary>Whether one selector allows that reading command for every key that the pattern can match.</summary>
    internal bool AllowReadOfMatches(CommandInfo command, CommandArguments arguments, int database, ReadOnlySpan<byte> pattern)
    {
        foreach (var selector in selectors)
        {
            bool allowsCommand = selector.AllowsCommand(command.Name, AclCategories.Of(command), arguments);
            if (allowsCommand && selector.Databases.Allow(database) && selector.ReadsAllMatches(pattern)) return true;
        }

        return false;
    }

    /// <summary>Whether each rule holds for both databases or for neither.</summary>
    internal bool TreatAlike(int first, int second) =>
        selectors.All(selector => selector.Databases.Allow(first) == selector.Databases.Allow(second));

    private static Denial? CheckKeys(Selector selector, CommandInfo command, CommandArguments arguments, List<int> keys)
    {
        var (first, others) = KeyUses.Of(command, arguments);
        for (int i = 0; i < keys.Count; i++)
            if (!selector.AllowsKey(arguments[keys[i]], i == 0 ? first : others)) return new Denial(DenialReason.Key, command, keys[i]);
        return null;
    }

    private static Denial? CheckChannels(Selector selector, CommandInfo command, CommandArguments arguments)
    {
        int last = command.Name switch
        {
            "publish" or "spublish" => 1,
            "subscribe" or "ssubscribe" or "psubscribe" => arguments.Count - 1,
            _ => 0,
        };
        for (int i = 1; i <= last; i++)
            if (!selector.AllowsChannel(arguments[i], command.Name == "psubscribe")) return new Denial(DenialReason.Channel, command, i);
        return null;
    }

    private static Denial? CheckSort(Selector selector, CommandInfo command, CommandArguments arguments)
    {
        if (command.Name is not ("sort" or "sort_ro") || selector.ReadsAllKeys) return null;
        for (int i = 2; i + 1 < arguments.Count; i++)
        {
            bool isBy = arguments.Is(i, "BY"u8);
            if (arguments.Is(i, "GET"u8) || (isBy && arguments[i + 1].Contains((byte)'*')))
                return new Denial(DenialReason.SortPattern, command, i);
            if (isBy || arguments.Is(i, "STORE"u8)) i++;
        }

        return null;
    }
}
