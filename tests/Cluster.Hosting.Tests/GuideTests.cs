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
            using var terminal = new Terminal(folder.Path, ownNetwork: true, Client.Patience);
            await new ShownCommands(terminal, log).RunAsync(Repository.Text(guide));
        });
    }

    [Theory]
    [InlineData("aspire.md", "aspire/apphost")]
    [InlineData("embedding.md", "embedded")]
    [InlineData("journal.md", "bank")]
    [InlineData("testing.md", "failover-tests")]
    public void The_first_code_of_a_guide_is_from_its_example(string guide, string example)
    {
        string shown = Regex.Match(Repository.Text("docs", "akka", guide), "```csharp\n(.+?)```", RegexOptions.Singleline).Groups[1].Value;
        Assert.NotEmpty(shown);
        Assert.Contains(Repository.Sources("examples", example), file => Unindent(Repository.Text(file)).Contains(Unindent(shown)));
    }

    private static string Unindent(string code) => Regex.Replace(code, "(?m)^ +", "");
}
