using System.Text.RegularExpressions;
using Cluster.Node.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests;

/// <summary>A guide begins with commands that run here, or with code from examples that other tests run.</summary>
[Collection(nameof(WholeProcess))]
public class GuideTests(ITestOutputHelper log)
{
    private const string Commands = "```console\n";

    [Theory, Trait("Tier", "2"), Trait("Needs", "redis")]
    [InlineData("buckets")]
    [InlineData("operations")]
    [InlineData("redis")]
    [InlineData("sqlite")]
    public async Task Every_command_prints_what_its_guide_shows(string product)
    {
        string[] guides =
            [.. Directory.GetFiles(Repository.Path("docs", product), "*.md").Where(file => Repository.Text(file).Contains(Commands))];
        Assert.NotEmpty(guides);
        await Assert.AllAsync(guides.Order(), async guide =>
        {
            using var folder = new TemporaryFolder();
            File.CreateSymbolicLink(Path.Combine(folder.Path, "cluster"), BuiltProgram.File);
            Directory.CreateSymbolicLink(Path.Combine(folder.Path, "hocon"), Repository.Path("hocon"));
            using var terminal = new Terminal(folder.Path, ownNetwork: true, Client.Patience);
            await new ShownCommands(terminal, log).RunAsync(Repository.Text(guide));
        });
    }

    [Theory]
    [InlineData("embedding.md", "# Run a node inside your application", "embedded")]
    [InlineData("embedding.md", "## Aspire", "aspire/apphost")]
    [InlineData("journal.md", "## On embedded nodes", "bank")]
    [InlineData("journal.md", "## In a local folder", "akka-persistence")]
    [InlineData("testing.md", "# Test your application through a failover", "failover-tests")]
    public void The_first_code_below_a_heading_is_from_its_example(string guide, string heading, string example)
    {
        string section = Repository.Text("docs", "akka", guide).Split(heading + "\n")[1];
        string shown = Regex.Match(section, "```csharp\n(.+?)```", RegexOptions.Singleline).Groups[1].Value;
        Assert.NotEmpty(shown);
        Assert.Contains(Repository.Sources("examples", example), file => Unindent(Repository.Text(file)).Contains(Unindent(shown)));
    }

    private static string Unindent(string code) => Regex.Replace(code, "(?m)^ +", "");
}
