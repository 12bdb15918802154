using System.CommandLine;

namespace Cluster.Node.Tests.Support.Reference;

internal static class VerbsPage
{
    public static ReferencePage Write()
    {
        var page = new ReferencePage("Verbs", """
            These are the commands of the program `cluster`. `cluster help VERB` prints the same.
            [Command line](../operations/command-line.md) says how a verb finds the cluster, and what its exit code means.
            """);
        foreach (var verb in ClusterProgram.AllVerbs()) Add(page, verb, "cluster", level: 2);
        return page;
    }

    private static void Add(ReferencePage page, Command verb, string parent, int level)
    {
        if (verb.Hidden) return;
        string name = $"{parent} {verb.Name}";
        page.Heading(name, level);
        page.Paragraph(ReferencePage.ToMarkdown(verb.Description!));
        foreach (var argument in verb.Arguments)
        {
            string word = argument.Name.ToUpperInvariant();
            page.Item(argument.Arity.MinimumNumberOfValues == 0 ? $"[{word}]" : word, argument.Description ?? "");
        }

        foreach (var option in verb.Options.Where(option => !option.Hidden))
            page.Item(UsageOf(option), $"{option.Description}{DefaultOf(option)}{(option.Required ? " Required." : "")}");
        foreach (var subverb in verb.Subcommands) Add(page, subverb, name, level + 1);
    }

    /// <summary>Only numbers: a text, such as an address, may depend on the machine.</summary>
    private static string DefaultOf(Option option) =>
        option.HasDefaultValue && (option.ValueType == typeof(int) || option.ValueType == typeof(double))
            ? FormattableString.Invariant($" Default: {option.GetDefaultValue()}.")
            : "";

    private static string UsageOf(Option option) =>
        option.ValueType == typeof(bool) ? option.Name : $"{option.Name} {option.HelpName ?? "VALUE"}";
}
