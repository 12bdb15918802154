using System.Text;

namespace Cluster.Commands.Access;

/// <summary>The rules `+x` and `-x` of a selector, in their order. The last one that covers a command decides.</summary>
internal sealed class CommandRules
{
    /// <summary>Categories of Redis 8 that have no command here.</summary>
    private static readonly string[] EmptyCategories =
        ["@array", "@bloom", "@cms", "@cuckoo", "@search", "@tdigest", "@timeseries", "@topk"];

    private List<Rule> _rules = [];
    private bool _startsWithAll;

    /// <param name="Name">As written after the sign, in lower case.</param>
    /// <param name="Word">A subcommand, or the first argument of a command that has none.</param>
    private sealed record Rule(bool Allows, string Name, AclCategory Category, string? Command, string? Word);

    public bool AllowAll => _startsWithAll && _rules.TrueForAll(rule => rule.Allows);

    public CommandRules Copy() => new() { _rules = [.. _rules], _startsWithAll = _startsWithAll };

    /// <summary>Returns false if the rule names an unknown category. Names of commands are not checked.</summary>
    public bool TryAdd(bool allows, string name)
    {
        if (name == "@all")
        {
            _rules.Clear();
            _startsWithAll = allows;
            return true;
        }

        string[] words = name.Split('|', 2);
        var added = name.StartsWith('@')
            ? new Rule(allows, name, AclCategories.Find(name[1..]), null, null)
            : new Rule(allows, name, AclCategory.None, words[0], words.ElementAtOrDefault(1));
        if (added is { Command: null, Category: AclCategory.None } && !EmptyCategories.Contains(name)) return false;
        _rules.RemoveAll(rule => rule.Name == name || rule.Command == name);
        _rules.Add(added);
        return true;
    }

    /// <param name="categories">Those of the subcommand, if the command has one.</param>
    public bool Allow(string command, AclCategory categories, CommandArguments arguments)
    {
        for (int i = _rules.Count - 1; i >= 0; i--)
        {
            var rule = _rules[i];
            if ((rule.Category & categories) != 0) return rule.Allows;
            if (rule.Command != command) continue;
            if (rule.Word is null || (arguments.Count > 1 && Ascii.EqualsIgnoreCase(arguments[1], rule.Word))) return rule.Allows;
        }

        return _startsWithAll;
    }

    public override string ToString() =>
        string.Join(' ', _rules.Select(rule => (rule.Allows ? "+" : "-") + rule.Name).Prepend(_startsWithAll ? "+@all" : "-@all"));
}
