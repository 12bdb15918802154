using Cluster.Commands.Collections;
using Cluster.Server.Settings;

namespace Cluster.Node.Tests.Support.Reference;

/// <summary>Takes the keys, defaults and comments of reference.conf.</summary>
internal static class SettingsPage
{
    private sealed record Entry(string Key, string? Value, string Comment);

    public static ReferencePage Write()
    {
        var page = new ReferencePage("Settings", """
            A setting belongs to the *cluster*, where `cluster config set` changes it, or to
            the *node*, where `-D` or a file does. [Configuration](../operations/configuration.md) explains both ways.
            [reference.conf](../../hocon/reference.conf) also has the keys of Akka.NET whose defaults differ in a node.
            """);
        var entries = Read(ReferenceFile.Text()).Where(entry => entry.Key.Split('.')[0] == "cluster");
        foreach (var section in entries.GroupBy(entry => entry.Value is null ? entry.Key : entry.Key[..entry.Key.LastIndexOf('.')]))
        {
            page.Heading(section.Key);
            foreach (var (key, value, comment) in section)
            {
                if (value is null && comment.Length > 0) page.Paragraph(ReferencePage.ToMarkdown(comment));
                if (value is null) continue;
                page.Item($"{key} = {value}", $"({ScopeOf(key)}) {comment}");
            }
        }

        return page;
    }

    private static string ScopeOf(string key) =>
        SettingScopes.OtherCommandFor(key) is { } command ? $"cluster; change it with `{command}`"
        : SettingScopes.BelongsToNode(key) ? "node"
        : "cluster";

    /// <summary>These files have one key to a line, and its comment above it. A section is an entry without a value.</summary>
    private static IEnumerable<Entry> Read(string text)
    {
        List<string> sections = [];
        List<string> comment = [];
        foreach (string line in text.Split('\n').Select(line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                // The lines of an indented list have no full stop.
                comment.Add(line.StartsWith("#   ", StringComparison.Ordinal) ? $"{line[1..]}." : line[1..]);
                continue;
            }

            if (line.EndsWith(" {", StringComparison.Ordinal))
            {
                sections.Add(line[..^2]);
                yield return new(string.Join('.', sections), null, Join(comment));
            }
            else if (line == "}") sections.RemoveAt(sections.Count - 1);
            else if (line.Split(" = ", 2) is [var key, var value])
                yield return new(string.Join('.', [.. sections, key]), value, Join(comment));

            comment.Clear();
        }
    }

    private static string Join(List<string> lines) => string.Concat(lines).Trim();
}
