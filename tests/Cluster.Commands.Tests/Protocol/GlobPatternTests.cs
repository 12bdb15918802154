using System.Text;
using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Commands.Tests.Protocol;

public class GlobPatternTests
{
    [Theory]
    [InlineData("", "", true)]
    [InlineData("", "a", false)]
    [InlineData("*", "", true)]
    [InlineData("**", "abc", true)]
    [InlineData("a*c", "abbbc", true)]
    [InlineData("a*c", "abbbd", false)]
    [InlineData("a?c", "abc", true)]
    [InlineData("a?c", "ac", false)]
    [InlineData("?", "", false)]
    [InlineData("[abc]", "b", true)]
    [InlineData("[^abc]", "b", false)]
    [InlineData("[^abc]", "d", true)]
    [InlineData("[a-c]x", "bx", true)]
    [InlineData("[c-a]x", "bx", true)]
    [InlineData("[\\]]", "]", true)]
    [InlineData("[a", "a", true)]
    [InlineData("[", "a", false)]
    [InlineData("[^", "a", true)]
    [InlineData("\\*", "*", true)]
    [InlineData("\\*", "a", false)]
    [InlineData("a\\", "a\\", true)]
    [InlineData("*a*b*", "xxaxxbxx", true)]
    [InlineData("*aab", "aaab", true)]
    public void A_pattern_matches_as_in_Redis(string pattern, string text, bool matches) =>
        Assert.Equal(matches, GlobPattern.Matches(Encoding.ASCII.GetBytes(pattern), Encoding.ASCII.GetBytes(text)));

    [Fact]
    public void Random_patterns_match_like_their_regular_expressions()
    {
        (string Glob, string Expression)[] elements =
            [("a", "a"), ("a", "a"), ("b", "b"), ("*", ".*"), ("*", ".*"), ("?", "."), ("[^a]", "[^a]"), ("[*a]", "[*a]"), (@"\*", @"\*")];
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(5000); round++)
        {
            var drawn = random.GetItems(elements, random.Next(9));
            string pattern = string.Concat(drawn.Select(element => element.Glob));
            var expression = new Regex($"^{string.Concat(drawn.Select(element => element.Expression))}$");
            for (int i = 0; i < 20; i++)
            {
                string text = random.GetString("aaabb*", random.Next(12));
                bool matches = GlobPattern.Matches(Encoding.ASCII.GetBytes(pattern), Encoding.ASCII.GetBytes(text));
                Assert.True(expression.IsMatch(text) == matches, $"{pattern} on {text}");
            }
        }
    }

    [Theory]
    [InlineData("A", "b")]
    [InlineData("A", "b*")]
    [InlineData(@"\A", "bA*")]
    [InlineData("?", "b")]
    [InlineData("A*", "b")]
    public void Long_patterns_take_linear_time(string repeated, string end)
    {
        byte[] pattern = Encoding.ASCII.GetBytes($"*{string.Concat(Enumerable.Repeat(repeated, 200_000))}{end}");
        byte[] text = Encoding.ASCII.GetBytes(new string('A', 400_000));
        long steps = 2 * (pattern.Length + text.Length);
        Assert.False(GlobPattern.Matches(pattern, text, ref steps));
        Assert.True(steps >= 0);
    }
}
