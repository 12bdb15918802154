using Cluster.Server.Redis.Catalog;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Catalog;

/// <summary>What derives from the command table: the arguments of COMMAND DOCS, and the help.</summary>
public class CommandReferenceTests
{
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
}
