using System.Text.RegularExpressions;
using Cluster.Node.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests;

[Collection(nameof(WholeProcess))]
public class ReadmeTests(ITestOutputHelper log)
{
    /// <summary>.ci/install runs it.</summary>
    private const string WithoutBash = "`dotnet run -c Release --project src/Cluster.Node -- start`";

    /// <summary>A fresh clone, from .ci/install. Without one, ./cluster is the built program and dotnet commands are skipped.</summary>
    private static readonly string? Clone = Environment.GetEnvironmentVariable("CLUSTER_README_CLONE");

    /// <summary>A folder whose ./cluster is an installed program, from .ci/tour.</summary>
    private static readonly string? Installed = Environment.GetEnvironmentVariable("CLUSTER_README_INSTALLED");

    /// <summary>Inside tests/windows/session, which has its own network.</summary>
    private static readonly bool UsesWine = Environment.GetEnvironmentVariable("CLUSTER_README_WINE") == "1";

    private static readonly string Readme = Repository.Text(Clone ?? Repository.Root, "README.md");

    [Fact, Trait("Tier", "2"), Trait("Needs", "redis")]
    public async Task Every_command_prints_what_the_readme_shows()
    {
        using var folder = new TemporaryFolder();
        File.CreateSymbolicLink(Path.Combine(folder.Path, "cluster"), BuiltProgram.File);
        var patience = Clone is null ? Client.Patience : TimeSpan.FromMinutes(30);
        using var terminal = new Terminal(Clone ?? Installed ?? folder.Path, ownNetwork: Clone is null && !UsesWine, patience);
        if (UsesWine) await terminal.UseWindowsAsync(Repository.Path("tests", "windows", "run"));
        var steps = Regex.Matches(Readme.Replace("\\\n", ""), @"^\$ (.*)\n((?:(?!\$ |```).*\n)*)", RegexOptions.Multiline);
        Assert.NotEmpty(steps);
        foreach (var (command, shown) in steps.Select(step => (step.Groups[1].Value, step.Groups[2].Value)))
        {
            if (Clone is null && command.StartsWith("dotnet ", StringComparison.Ordinal)) continue;
            // These only look at a state that settles in the background. Every other command has one attempt.
            if (Regex.IsMatch(command, @"^(curl|\./cluster (status|archive find))"))
                await Client.EventuallyAsync(() => CheckAsync(terminal, command, shown));
            else await CheckAsync(terminal, command, shown);
        }
    }

    [Fact]
    public void The_readme_has_no_code_but_its_commands_and_the_compiled_example()
    {
        string example = $"```csharp\n{Repository.Text("examples", "embedded", "Program.cs")}```";
        Assert.Contains(example, Readme);
        var excerpt = Regex.Match(Readme.Replace(example, ""), @"```csharp\n(.+?)```", RegexOptions.Singleline);
        Assert.Contains(excerpt.Groups[1].Value, Repository.Text("examples", "bank", "Program.cs"));
        string rest = Readme.Replace(example, "").Replace(excerpt.Value, "");
        string prose = Regex.Replace(rest, @"```console\n\$ .*?```", "", RegexOptions.Singleline);
        Assert.DoesNotMatch(@"```|\n    |`(\./cluster|dotnet|redis-cli|curl) ", prose.Replace(WithoutBash, ""));
    }

    private async Task CheckAsync(Terminal terminal, string command, string shown)
    {
        var (output, succeeded) = Regex.IsMatch(command, @"^\./cluster start\b")
            ? await terminal.StartAsync(command, shown.Count(letter => letter == '\n'))
            : await terminal.RunAsync(command);
        Assert.True(
            Regex.IsMatch(output, PatternOf(shown)) && succeeded != shown.Contains("ALARM", StringComparison.Ordinal),
            $"$ {command}\nThe README shows:\n{shown}It {(succeeded ? "printed" : "failed with")}:\n{output}stderr:\n{terminal.Errors}");
        log.WriteLine($"$ {command}\n{output}".TrimEnd());
    }

    /// <summary>An ellipsis stands for any text in its line, or for any lines if it is alone.</summary>
    private static string PatternOf(string shown)
    {
        var lines = shown.Split('\n')[..^1].Select(line => line == "…" ? @"(.*\n)*" : Regex.Escape(line).Replace("…", ".*") + @"\n");
        return $@"\A{string.Concat(lines)}\z";
    }
}
