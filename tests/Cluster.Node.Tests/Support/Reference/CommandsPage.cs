using Cluster.Server.Redis.Catalog;
using Cluster.Server.Redis.Commands;

namespace Cluster.Node.Tests.Support.Reference;

internal static class CommandsPage
{
    public static ReferencePage Write()
    {
        var page = new ReferencePage("Redis commands", """
            These work in RESP2 and RESP3, with the replies and errors of Redis 7.2, apart from [some differences](../redis/commands.md).
            `[a]` is optional, `<a | b>` is a choice, and `...` repeats. Every command with subcommands also has `HELP`.
            `COMMAND INFO` returns the key positions and ACL categories.
            """);
        foreach (var group in CommandTable.WithSubcommands.GroupBy(spec => spec.Group).OrderBy(group => group.Key))
        {
            page.Heading(CommandDocs.NameOf(group.Key));
            var listed = group.Where(spec => spec.Subcommands.Length == 0 || spec.Accepts(1))
                .Where(spec => !spec.Name.EndsWith("|help", StringComparison.Ordinal))
                .Select(spec => (Usage: $"{spec.Name.Replace('|', ' ').ToUpperInvariant()} {spec.Syntax}".TrimEnd(), spec.Summary));
            foreach (var (usage, summary) in listed.OrderBy(entry => entry.Usage, StringComparer.Ordinal)) page.Item(usage, summary);
        }

        return page;
    }
}
