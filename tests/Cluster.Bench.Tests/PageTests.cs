using Cluster.Bench.Compare;
using Cluster.Bench.Compare.Report;

namespace Cluster.Bench.Tests;

public class PageTests
{
    private const string Two = "prose\n<!-- bench:a -->\nold\n<!-- /bench -->\nmore\n<!-- bench:b -->\nkept\n<!-- /bench -->\n";

    [Fact]
    public void Only_the_named_part_is_replaced_however_often() => Assert.Equal(
        Two.Replace("\nold\n", "\n\nnew\n\n"), Page.Replace(Page.Replace(Two, "a", "first"), "a", "new"));

    [Theory]
    [InlineData("prose")]
    [InlineData("<!-- bench:a -->\nprose")]
    [InlineData("<!-- bench:a -->\nprose\n<!-- bench:b -->\n<!-- /bench -->")]
    public void A_page_without_both_markers_is_refused(string page) =>
        Assert.Throws<InvalidDataException>(() => Page.Replace(page, "a", "new"));

    [Fact]
    public void A_caption_is_wrapped_at_140_columns()
    {
        string word = new('x', 46);
        Assert.Equal($"{word} {word} {word}\ny", Page.Wrap($"{word} {word}  {word} y "));
    }

    [Theory]
    [InlineData("--rounds 9", true)]
    [InlineData("--only one,large,types,three,clients,shards,failover", true)]
    [InlineData("--only one,three", false)]
    [InlineData("--rows SET", false)]
    [InlineData("--at 127.0.0.1:1", false)]
    public void Only_a_run_of_all_default_parts_has_a_summary(string arguments, bool isWhole) => Assert.Equal(
        isWhole, Tables.Of(new Results(), Options.Parse(arguments.Split(' '))).Any(table => table.Name == "summary"));

    [Fact]
    public void Moves_refuse_a_second_build() => Assert.StartsWith("moves measures one build", Assert.Throws<ArgumentException>(
        () => Options.Parse(["--only", "moves", "--before", typeof(Options).Assembly.Location])).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("--rounds")]
    [InlineData("--rounds 0")]
    [InlineData("--only none")]
    [InlineData("--at 127.0.0.1")]
    [InlineData("--at 127.0.0.1:1 --only failover")]
    public void A_wrong_option_is_refused(string arguments) => Assert.Throws<ArgumentException>(() => Options.Parse(arguments.Split(' ')));
}
