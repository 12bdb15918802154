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

    /// <summary>A folder whose ./cluster is an installed program, from .ci/tour, which has its own network.</summary>
    private static readonly string? Installed = Environment.GetEnvironmentVariable("CLUSTER_README_INSTALLED");

    /// <summary>Inside tests/windows/session, which has its own network.</summary>
    private static readonly bool UsesWine = Environment.GetEnvironmentVariable("CLUSTER_README_WINE") == "1";

    private static readonly string Readme = Repository.Text(Clone ?? Repository.Root, "README.md");
    private static readonly string Tour = Repository.Text(Clone ?? Repository.Root, "docs", "tour.md");

    [Fact, Trait("Tier", "2"), Trait("Needs", "redis")]
    public async Task Every_command_prints_what_the_readme_shows()
    {
        using var folder = new TemporaryFolder();
        File.CreateSymbolicLink(Path.Combine(folder.Path, "cluster"), BuiltProgram.File);

        // A clone builds first, and an installed program may be emulated.
        var patience = (Clone ?? Installed) is null ? Client.Patience : TimeSpan.FromMinutes(30);
        string workingFolder = Clone ?? Installed ?? folder.Path;
        using var terminal = new Terminal(workingFolder, ownNetwork: Clone is null && Installed is null && !UsesWine, patience);
        if (UsesWine) await terminal.UseWindowsAsync(Repository.Path("tests", "windows", "run"));
        var commands = new ShownCommands(terminal, log) { SkipsDotnet = Clone is null };
        await commands.RunAsync(Readme);

        // A reader may begin with the tour.
        Directory.Delete(Path.Combine(workingFolder, "data"), recursive: true);
        await commands.RunAsync(Tour);
    }

    [Fact]
    public void The_readme_and_the_tour_have_no_code_but_their_commands_and_compiled_examples()
    {
        string example = $"```csharp\n{Repository.Text("examples", "embedded", "Program.cs")}```";
        Assert.Contains(example, Tour);

        var excerpt = Regex.Match(Readme, "```csharp\n(.+?)\n```", RegexOptions.Singleline);
        string[] lines = [.. excerpt.Groups[1].Value.Split('\n').Where(line => line is not ("" or ['/', '/', ..]))];
        string compiled = string.Concat(Repository.Sources("examples").Select(file => Repository.Text(file)));
        Assert.NotEmpty(lines);
        Assert.All(lines, line => Assert.Contains(line, compiled));

        string pages = Readme.Replace(excerpt.Value, "") + Tour.Replace(example, "");
        string prose = Regex.Replace(pages, @"```console\n\$ .*?```", "", RegexOptions.Singleline);
        Assert.DoesNotMatch(@"```|\n    |`(\./cluster|dotnet|redis-cli|curl) ", prose.Replace(WithoutBash, ""));
    }
}
