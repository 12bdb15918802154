using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>The parser writes the help, so that lists what a program accepts.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public class ReleasedHelpScenarios
{
    private const string Requires = " requires ";

    private static readonly Lazy<Task<List<string>>> Current = new(() => ReadAsync(program: null, verb: []));

    [Theory, MemberData(nameof(PastRelease.Versions), MemberType = typeof(PastRelease))]
    public async Task Every_verb_flag_choice_and_default_is_kept_and_nothing_more_is_required(string version)
    {
        var both = await Task.WhenAll(ReadAsync(PastRelease.Of(version).Program, []), Current.Value);
        var (released, current) = (both[0], both[1]);
        Assert.Contains("cluster slot create --kind has the choice consumer", released);
        Assert.Contains($"cluster verify{Requires}--data", released);
        Facts.AssertKept([.. released.Where(fact => !fact.Contains(Requires))], current);
        Assert.DoesNotContain(current.Except(released), fact => fact.Split(Requires) is [var verb, _] && released.Contains(verb));
    }

    /// <summary>The facts of a verb and of all below it.</summary>
    private static async Task<List<string>> ReadAsync(string? program, string[] verb)
    {
        using var process = NodeProcess.Start(new NodeLog("help"), null, program, [.. verb, "--help"]);
        Assert.Equal(0, await process.ExitCodeAsync());
        string name = string.Join(' ', verb.Prepend("cluster"));
        List<string> facts = [name, .. Section("Options:").SelectMany(OfOption).Select(fact => name + fact)];
        foreach (var (i, argument) in Facts.Matches(Section("Usage:").Single(), @"\[?<.*?>\.*").Index())
        {
            facts.Add($"{name} takes argument {i}");
            if (argument[^1] == '.') facts.Add($"{name} repeats argument {i}");
            if (argument[0] != '[') facts.Add($"{name}{Requires}argument {i}");
        }

        foreach (string below in Section("Commands:").SelectMany(line => Regex.Split(line.Trim(), " [ <]")[0].Split(", ")))
            facts.AddRange(await ReadAsync(program, [.. verb, below]));
        return facts;

        IEnumerable<string> Section(string title) => process.Output.SkipWhile(line => line != title).Skip(1).TakeWhile(line => line != "");
    }

    private static IEnumerable<string> OfOption(string line)
    {
        string syntax = line.Trim().Split("  ")[0];
        foreach (string flag in Facts.Matches(syntax, @"(?<=^|, )-[^ ,]+"))
        {
            yield return $" {flag} takes {(syntax.Contains('<') ? "a" : "no")} value";
            if (syntax.Contains("(REQUIRED)")) yield return Requires + flag;
            foreach (string value in Facts.Matches(line, @"\[default: .*\]$")) yield return $" {flag} {value}";
            foreach (string choice in Facts.Matches(syntax, @"[^<|]+(?=\|)|(?<=\|)[^>|]+")) yield return $" {flag} has the choice {choice}";
        }
    }
}
