using System.CommandLine;
using Cluster.Node.Verbs;

namespace Cluster.Node.Tests.Support.Reference;

internal static class VerbsPage
{
    public static ReferencePage Write()
    {
        var page = new ReferencePage("Command line", """
            These are the commands of the program `cluster`. `cluster help COMMAND` prints the same.
            [Configuration](../operations/configuration.md#reach-a-cluster-from-the-command-line) says how a command finds the cluster.

            The exit code is 0 for success or a clean stop, 1 for a failure or an alarm, and 130 after Ctrl-C. It is 2 if the command was
            refused: a wrong option or setting, a port or folder in use, a folder without a node's data, or no node in reach of `status`.
            One line on stderr then names the cause. The `sqlite` commands exit with 1 on every error. `reshard` exits with 1 if the move
            was cancelled, a dry run does not fit, `--cancel` came too late, or no node answered for a minute. `unsafe-recover` does so
            if it has only printed its plan.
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
        option.HasDefaultValue && (option.ValueType == typeof(int) || option is DurationOption)
            ? FormattableString.Invariant($" Default: {option.GetDefaultValue()}.")
            : "";

    private static string UsageOf(Option option) =>
        option.ValueType == typeof(bool) ? option.Name : $"{option.Name} {option.HelpName ?? "VALUE"}";
}
