using System.Text.RegularExpressions;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>The pages of the last release that its users follow. Those on older set-ups and older programs do not count.</summary>
internal static class ReleasedGuides
{
    private static readonly Lazy<string> Whole = new(() => string.Join('\n', Pages.Select(TextOf)));

    /// <summary>Relative to the release's folder.</summary>
    public static IEnumerable<string> Pages =>
        from file in Directory.GetFiles(Path.Combine(BuiltTree.Release.Root, "docs"), "*.md", SearchOption.AllDirectories).Order()
            .Prepend(Path.Combine(BuiltTree.Release.Root, "README.md"))
        let page = Path.GetRelativePath(BuiltTree.Release.Root, file)
        where Regex.IsMatch(page, @"^(README\.md|docs/(tour\.md|client\.md|(akka|buckets|operations|redis|sqlite)/))")
        where Path.GetFileName(page) != "older-programs.md"
        select page;

    /// <summary>Any file of the release.</summary>
    public static string TextOf(string file) => Repository.Text(BuiltTree.Release.Root, file);

    public static bool Show(string name) => Names(Whole.Value, name);

    /// <summary>True if the part of CHANGELOG.md that is newer than the release has that name.</summary>
    public static bool IsInChangelog(string name) =>
        Names(Regex.Split(Repository.Text("CHANGELOG.md"), $@"(?m)^#+ {Regex.Escape(BuiltTree.ReleaseVersion)}\b")[0], name);

    /// <summary>Not as part of a longer name. A line may end between its words.</summary>
    private static bool Names(string text, string name) =>
        Regex.IsMatch(text, $@"(?<![\w-]){Regex.Escape(name).Replace(@"\ ", @"\s+")}(?![\w-])");
}
