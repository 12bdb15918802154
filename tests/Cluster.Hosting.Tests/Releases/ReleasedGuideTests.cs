using System.CommandLine;
using System.Text.RegularExpressions;
using Cluster.Node.Tests;
using Cluster.Node.Verbs;
using Cluster.Server.Settings;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>
/// What the guides of the last release show works on this build, or CHANGELOG.md names it. The release's reference says which words of its
/// guides are verbs, flags, settings, routes and metrics.
/// </summary>
[Collection(nameof(WholeProcess))]
[Trait("Tier", "2"), Trait("Needs", "releases")]
public class ReleasedGuideTests(ITestOutputHelper log)
{
    public static TheoryData<string> PagesWithCommands =>
        [.. ReleasedGuides.Pages.Where(page => ReleasedGuides.TextOf(page).Contains("```console\n"))];

    [Theory, MemberData(nameof(PagesWithCommands), DisableDiscoveryEnumeration = true), Trait("Needs", "redis")]
    public async Task Every_command_prints_what_its_page_shows(string page)
    {
        using var folder = new TemporaryFolder();
        File.CreateSymbolicLink(Path.Combine(folder.Path, "cluster"), BuiltProgram.File);
        using var terminal = new Terminal(folder.Path, ownNetwork: true, Client.Patience);
        await new ShownCommands(terminal, log) { SkipsDotnet = true }.RunAsync(ReleasedGuides.TextOf(page));
    }

    [Fact]
    public void Its_verbs_and_their_flags_are_accepted()
    {
        var shown =
            from section in ReleasedGuides.TextOf("docs/reference/verbs.md").Split("\n#")
            let verb = Regex.Match(section, @"\A#* cluster (.+)").Groups[1].Value
            where verb != "" && (ReleasedGuides.Show($"cluster {verb}") || (verb.Contains(' ') && ReleasedGuides.Show(verb)))
            from flag in Find(section, @"(?m)^- `(-[\w-]+)").Where(IsShownFlag).Prepend("")
            select (Verb: verb, Flag: flag);
        Assert.Contains(("archive restore", "--only-missing"), shown);
        Assert.Contains(("sqlite replicate", "--once"), shown);

        var lostVerbs = shown.Select(use => use.Verb).Distinct().Where(verb => VerbOf(verb) is null);
        var lostFlags = shown.Where(use => use.Flag != "" && VerbOf(use.Verb) is { } verb && !Takes(verb, use.Flag));
        AssertInChangelog(lostVerbs.Concat(lostFlags.Select(use => use.Flag)));
    }

    /// <summary>A setting that the node ignores with a warning no longer works.</summary>
    [Fact]
    public void Its_settings_are_accepted_without_a_warning()
    {
        var shown =
            from setting in Regex.Matches(ReleasedGuides.TextOf("docs/reference/settings.md"), @"(?m)^- `cluster\.(\S+) = (.*?)`")
            let name = setting.Groups[1].Value
            where ReleasedGuides.Show(name)
            select (Name: name, Value: setting.Groups[2].Value);
        Assert.Contains(shown, setting => setting.Name == "archive.keep-for");

        using var folder = new TemporaryFolder();
        var lost = shown.Where(setting => !IsAccepted(folder.File("one.conf", $"cluster.{setting.Name} = {setting.Value}"), setting.Name));
        AssertInChangelog(lost.Select(setting => setting.Name));
    }

    /// <summary>ReferenceTests compares this build's pages with its code.</summary>
    [Theory]
    [InlineData("routes.md", @"(?m)^- `[A-Z]+ (/[\w/.-]*\w)")]
    [InlineData("metrics.md", @"(?m)^- `(\w+)")]
    public void Its_routes_and_metrics_are_still_in_the_reference(string page, string pattern)
    {
        string[] shown = [.. Find(ReleasedGuides.TextOf($"docs/reference/{page}"), pattern).Where(ReleasedGuides.Show)];
        Assert.NotEmpty(shown);
        AssertInChangelog(shown.Except(Find(Repository.Text("docs", "reference", page), pattern)));
    }

    [Fact]
    public void Each_of_its_guarantees_still_has_a_test()
    {
        string tests = string.Concat(Repository.Sources("tests").Select(file => Repository.Text(file)));
        string[] guarantees = Find(ReleasedGuides.TextOf("docs/guarantees.md"), @"(?m)^- \*\*(G\d+)");
        Assert.NotEmpty(guarantees);
        AssertInChangelog(guarantees.Except(Find(tests, @"Trait\(""Guarantee"", ""(\w+)")));
    }

    private static string[] Find(string text, string pattern) => [.. Regex.Matches(text, pattern).Select(match => match.Groups[1].Value)];

    /// <summary>The verbs of `sqlite` also take their flags with one dash.</summary>
    private static bool IsShownFlag(string flag) => ReleasedGuides.Show(flag) || ReleasedGuides.Show(flag.Replace("--", "-"));

    private static Command? VerbOf(string words)
    {
        Command? verb = null;
        foreach (string word in words.Split(' '))
        {
            var choices = verb?.Subcommands ?? ClusterProgram.AllVerbs();
            verb = choices.FirstOrDefault(choice => choice.Name == word || choice.Aliases.Contains(word));
            if (verb is null) return null;
        }

        return verb;
    }

    private static bool Takes(Command verb, string flag) =>
        verb.Options.Any(option => option.Name == flag || option.Aliases.Contains(flag))
        || verb.Parents.OfType<Command>().Any(parent => parent.Options.Any(option => option.Recursive && option.Name == flag));

    private static bool IsAccepted(string file, string name)
    {
        try
        {
            return !SettingsLoader.Load([file], [], null).Warnings.Any(warning => warning.Contains($"cluster.{name}"));
        }
        catch (SettingsException)
        {
            return false;
        }
    }

    private void AssertInChangelog(IEnumerable<string> lost)
    {
        string[] names = [.. lost.Distinct()];
        foreach (string name in names) log.WriteLine($"no longer works: {name}");
        string[] unnamed = [.. names.Where(name => !ReleasedGuides.IsInChangelog(name))];
        Assert.True(unnamed is [], $"These no longer work, and CHANGELOG.md has no step for them: {string.Join(", ", unnamed)}");
    }
}
