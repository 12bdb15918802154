using System.CommandLine;

namespace Cluster.Node.Verbs;

/// <summary>Builds the one-line usage error: the cause, the nearest verb or option, and how to get help.</summary>
internal static class UsageError
{
    /// <summary>Null if every verb at the start of the arguments exists.</summary>
    public static string? OfVerbs(Command root, string[] arguments)
    {
        var command = root;
        // A bracket begins a directive of the parser, such as [suggest].
        foreach (string word in arguments.TakeWhile(word => word is not ['-' or '[' or '/', ..]))
        {
            if (command.Subcommands.Count == 0) break;
            var verb = command.Subcommands.FirstOrDefault(verb => verb.Name == word || verb.Aliases.Contains(word));
            if (verb is null) return $"unknown command '{word}'.{Suggestion(NearestVerb(command, word))} {Help(command)}";
            command = verb;
        }

        return null;
    }

    public static string OfOption(Command command, string option)
    {
        var names = command.Options.Where(known => !known.Hidden).Select(known => known.Name).Append("--help");
        return $"unknown option '{option}'.{Suggestion(Nearest(option.Split('=')[0], names))} {Help(command)}";
    }

    public static string Of(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (parsed.UnmatchedTokens.FirstOrDefault(token => token.StartsWith("--", StringComparison.Ordinal)) is { } option)
            return OfOption(command, option);

        // Prefer the error that quotes the user's input.
        string cause = command.Action is null
            ? $"a command is missing: {string.Join(", ", command.Subcommands.Select(verb => verb.Name))}."
            : parsed.Errors.OrderByDescending(error => error.Message.Contains('\'')).First().Message;
        return $"{cause} {Help(command)}";
    }

    /// <summary>Also one level down: "restore" finds "archive restore".</summary>
    private static string? NearestVerb(Command parent, string word)
    {
        Command[] verbs = [.. parent.Subcommands, .. parent.Subcommands.SelectMany(verb => verb.Subcommands)];
        return Nearest(word, verbs.Select(verb => verb.Name)) is { } name ? PathOf(verbs.First(verb => verb.Name == name)) : null;
    }

    private static string? Nearest(string typed, IEnumerable<string> names)
    {
        string word = typed.ToLowerInvariant();
        int letters = word.TrimStart('-').Length;

        // A name that has the whole word comes first: "recover" means unsafe-recover, although remove is nearer.
        return names.OrderBy(name => !name.Split('-').Contains(word)).ThenBy(name => EditDistance.Between(word, name)).FirstOrDefault(
            name => EditDistance.Between(word, name) <= (letters + 1) / 3
                || (letters >= 3 && (name.Contains(word, StringComparison.Ordinal) || word.StartsWith(name, StringComparison.Ordinal))));
    }

    private static string Suggestion(string? nearest) => nearest is null ? "" : $" Did you mean `{nearest}`?";

    private static string Help(Command command) => $"See `{PathOf(command)} --help`.";

    private static string PathOf(Command command) =>
        command.Parents.FirstOrDefault() is Command parent ? $"{PathOf(parent)} {command.Name}" : "cluster";
}
