using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>House rules that a compiler does not check.</summary>
public partial class TidyTests
{
    private const int TypeLinesMax = 600;
    private const int TestLinesMax = 500;
    private const int ColumnsMax = 140;

    [Fact]
    public void No_type_exceeds_the_line_limit_with_all_its_parts()
    {
        var types = (from file in Repository.Sources("src")
                     from type in TypeWithBody().Matches(Repository.Text(file))
                     group type.Value.Count('\n') + 1 by (Path.GetDirectoryName(file), Name: type.Groups["name"].Value))
            .ToLookup(parts => parts.Sum() > TypeLinesMax, parts => parts.Key.Name);

        Assert.Empty(types[true]);
        Assert.Contains("ShardStore", types[false]);
    }

    [Fact]
    public void The_product_has_no_planted_bug() => Assert.DoesNotContain(
        Repository.Sources("src"), file => Repository.Text(file).Contains("planted", StringComparison.OrdinalIgnoreCase));

    [Fact]
    public void No_test_file_exceeds_the_line_limit()
    {
        foreach (string file in Repository.Sources("tests"))
        {
            int lines = File.ReadLines(file).Count();
            Assert.True(lines <= TestLinesMax, $"{Name(file)} has {lines} lines: which second concept moved in?");
        }
    }

    [Fact]
    public void The_namespace_of_an_internal_type_is_its_project_and_folder()
    {
        // Akka loads these by the names in configuration files, which users copy.
        string configured = Repository.Text("src", "Cluster.Journal", "reference.conf") + Repository.Text("hocon", "reference.conf")
            + Repository.Text("tests", "fixtures", "configuration", "efd4fd4.conf");
        var strays =
            from file in Repository.Sources("src")
            let text = Repository.Text(file)
            let declared = Namespace().Matches(text).LastOrDefault()?.Groups[1].Value
            from type in InternalType().Matches(text).Select(type => type.Groups["name"].Value)
            where declared != NamespaceOf(file) && !configured.Contains($"{declared}.{type},", StringComparison.Ordinal)
            select $"{Name(file)}: {type} belongs in {NamespaceOf(file)}";
        Assert.Empty(strays);
    }

    [Fact]
    public void No_line_exceeds_the_column_limit()
    {
        // A file without an extension counts only if it is a script. Others may be build products.
        var files = Repository.Files()
            .Where(file => Path.HasExtension(file) || File.ReadLines(file).FirstOrDefault() is ['#', '!', ..])
            .Where(file => !Path.GetFileName(file).StartsWith("PublicAPI.", StringComparison.Ordinal));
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

    private static string NamespaceOf(string file)
    {
        string[] path = Name(file).Split(Path.DirectorySeparatorChar);
        var root = RootNamespace().Match(Repository.Text("src", path[1], path[1] + ".csproj"));
        return string.Join('.', [root.Success ? root.Groups[1].Value : path[1], .. path[2..^1]]);
    }

    private static string Name(string file) => Path.GetRelativePath(Repository.Root, file);

    [GeneratedRegex(@"^namespace [A-Za-z.]+\s*\{", RegexOptions.Multiline)]
    private static partial Regex BlockNamespace();

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex("<RootNamespace>(.*)</RootNamespace>")]
    private static partial Regex RootNamespace();

    [GeneratedRegex(@"^internal (\w+ )*(class|struct|record|interface|enum) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex InternalType();

    [GeneratedRegex(@"^(\w+ )*(class|struct|record) (?<name>[A-Z]\w*)[^;{]*^\{\n(.*\n)*?\}", RegexOptions.Multiline)]
    private static partial Regex TypeWithBody();
}
