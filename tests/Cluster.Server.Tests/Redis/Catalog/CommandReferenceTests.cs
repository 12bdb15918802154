using System.Text;
using Cluster.Server.Redis.Catalog;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Redis.Catalog;

/// <summary>What derives from the command table: the list in docs/redis/commands.md and the arguments of COMMAND DOCS.</summary>
public class CommandReferenceTests
{
    private const string UpdateVariable = "CLUSTER_UPDATE_DOCS";
    private const string Marker =
        $"<!-- The rest is generated from the command table: run CommandReferenceTests with {UpdateVariable}=1. -->\n";
    private const int ColumnsMax = 140;

    [Fact]
    public void The_reference_lists_the_command_table()
    {
        string path = Repository.Path("docs", "redis", "commands.md"), text = File.ReadAllText(path).ReplaceLineEndings("\n");
        string expected = text[..(text.IndexOf(Marker, StringComparison.Ordinal) + Marker.Length)] + Generate();
        if (Environment.GetEnvironmentVariable(UpdateVariable) == "1") File.WriteAllText(path, expected);
        else Assert.True(text == expected, $"docs/redis/commands.md differs from the command table: run this test with {UpdateVariable}=1");
    }

    [Theory]
    [InlineData("key [NX | XX] score", "key:key choice:oneof?(NX XX) score:double")]
    [InlineData("key field value [field value ...]", "key:key field-value:block+(field:string value:string)")]
    [InlineData("key [key ...] [arg ...]", "key:key+ arg:string?+")]
    [InlineData("[EX seconds | KEEPTTL]", "choice:oneof?(EX=seconds:integer KEEPTTL)")]
    [InlineData("[LIMIT offset count]", "LIMIT=limit:block?(offset:integer count:integer)")]
    [InlineData("[GET pattern [GET pattern ...]]", "GET=pattern:pattern?+")]
    [InlineData("[WEIGHTS weight [weight ...]]", "WEIGHTS=weight:double?+")]
    [InlineData("<LEFT | RIGHT> <id | $>", "choice:oneof(LEFT RIGHT) choice:oneof(id:string $)")]
    public void A_syntax_line_becomes_arguments(string line, string expected) => Assert.Equal(expected, Show(CommandSyntax.Parse(line)));

    [Theory]
    [InlineData("key [a")]
    [InlineData("key MIN | MAX")]
    [InlineData("<a | b]")]
    [InlineData("[a | ]")]
    public void A_broken_syntax_line_is_refused(string line) => Assert.Throws<FormatException>(() => CommandSyntax.Parse(line));

    [Fact]
    public async Task Every_listed_subcommand_has_a_handler_and_help()
    {
        await using var node = new OneNode();
        foreach (var command in CommandTable.All.Where(command => command.Subcommands.Length > 0))
        {
            Assert.Contains("<subcommand>", await node.CallAsync(command.Name + " HELP"));
            foreach (var subcommand in command.Subcommands)
            {
                string[] words = [.. subcommand.Name.Split('|'), .. Enumerable.Repeat("x", Math.Abs(subcommand.Arity) - 2)];
                string reply = await node.Connect().CallAsync(words);
                Assert.False(reply.Contains("unknown subcommand", StringComparison.OrdinalIgnoreCase), $"{subcommand.Name}: {reply}");
            }
        }
    }

    private static string Show(SyntaxArgument[] arguments) => string.Join(' ', arguments.Select(one => one.Type == "pure-token"
        ? one.Token
        : $"{one.Token}{(one.Token is null ? "" : "=")}{one.Name}:{one.Type}{(one.IsOptional ? "?" : "")}{(one.IsMultiple ? "+" : "")}"
            + (one.Parts.Length > 0 ? $"({Show(one.Parts)})" : "")));

    private static string Generate()
    {
        var text = new StringBuilder();
        foreach (var group in CommandTable.WithSubcommands.GroupBy(spec => spec.Group).OrderBy(group => group.Key))
        {
            text.Append($"\n### {CommandDocs.NameOf(group.Key)}\n\n");
            var listed = group.Where(spec => spec.Subcommands.Length == 0 || spec.Accepts(1))
                .Where(spec => !spec.Name.EndsWith("|help", StringComparison.Ordinal))
                .Select(spec => (Usage: $"{spec.Name.Replace('|', ' ').ToUpperInvariant()} {spec.Syntax}".TrimEnd(), spec.Summary));
            foreach (var (usage, summary) in listed.OrderBy(entry => entry.Usage, StringComparer.Ordinal))
                AppendItem(text, $"`{usage}` {summary}");
        }

        return text.ToString();
    }

    private static void AppendItem(StringBuilder text, string item)
    {
        string line = "-";
        foreach (string word in item.Split(' '))
        {
            if (line.Length + 1 + word.Length > ColumnsMax)
            {
                text.Append(line).Append('\n');
                line = " ";
            }

            line += " " + word;
        }

        text.Append(line).Append('\n');
    }
}
