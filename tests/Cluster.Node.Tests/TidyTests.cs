using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>House rules that a compiler does not check.</summary>
public partial class TidyTests
{
    private const int LinesMax = 500;
    private const int ColumnsMax = 140;

    [Fact]
    public void No_source_file_exceeds_the_line_limit()
    {
        foreach (string file in Product())
        {
            int lines = File.ReadLines(file).Count();
            Assert.True(lines <= LinesMax, $"{Name(file)} has {lines} lines: which second concept moved in?");
        }
    }

    [Fact]
    public void No_line_exceeds_the_column_limit()
    {
        // A file without an extension counts only if it is a script. Others may be build products.
        var files = Repository.Files().Where(file => Path.HasExtension(file) || File.ReadLines(file).FirstOrDefault() is ['#', '!', ..]);
        var places = files.SelectMany(file => File.ReadLines(file).Index()
            .Where(line => line.Item.Length > ColumnsMax)
            .Select(line => $"{Name(file)}:{line.Index + 1}")).ToList();
        Assert.True(places.Count == 0, $"longer than {ColumnsMax} columns:\n{string.Join('\n', places)}");
    }

    [Fact]
    public void Namespaces_are_file_scoped_and_files_end_with_a_line()
    {
        foreach (string file in Repository.Sources("src").Concat(Repository.Sources("tests")))
        {
            string text = Repository.Text(file);
            Assert.False(BlockNamespace().IsMatch(text), $"{Name(file)} has a namespace in braces");
            Assert.True(
                text.EndsWith('\n') && !text.EndsWith("\n\n", StringComparison.Ordinal), $"{Name(file)} does not end with one line end");
        }
    }

    [Fact]
    public void The_page_of_the_persistence_plugin_shows_the_compiled_example() => Assert.Contains(
        File.ReadAllText(Repository.Path("examples", "akka-persistence", "Program.cs")),
        File.ReadAllText(Repository.Path("docs", "akka", "persistence.md")));

    private static IEnumerable<string> Product() => Repository.Sources("src").Concat(Repository.Sources("tests"));

    private static string Name(string file) => Path.GetRelativePath(Repository.Root, file);

    [GeneratedRegex(@"^namespace [A-Za-z.]+\s*\{", RegexOptions.Multiline)]
    private static partial Regex BlockNamespace();
}
