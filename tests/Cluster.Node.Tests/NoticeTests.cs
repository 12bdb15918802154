using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>NOTICE.txt must follow the packages that the program contains.</summary>
public class NoticeTests
{
    private static readonly JsonNode Assets = JsonNode.Parse(Repository.Text("artifacts", "obj", "Cluster.Node", "project.assets.json"))!;

    [Fact]
    public void The_notice_names_each_contained_package_under_the_licence_that_it_declares()
    {
        var entries = Entries();
        Assert.All(ContainedPackages(), package =>
        {
            var entry = Assert.Single(entries, entry => Covers(entry.Name, package.Split('/')[0]));
            if (DeclaredLicenceOf(package) is { } declared) Assert.Equal(declared, entry.Licence);
        });
    }

    [Fact]
    public void The_program_lacks_the_proprietary_library_of_SQL_Server()
    {
        Assert.Contains(ContainedPackages(), package => package.StartsWith("Microsoft.Data.SqlClient/", StringComparison.Ordinal));
        Assert.DoesNotContain(ContainedPackages(), package => package.Contains(".SNI", StringComparison.Ordinal));
    }

    /// <summary>Each is NAME/VERSION.</summary>
    private static IEnumerable<string> ContainedPackages()
    {
        string[] kinds = ["runtime", "runtimeTargets", "native"];
        return from library in Assets["targets"]![0]!.AsObject()
               where (string?)library.Value!["type"] == "package"
               where kinds.SelectMany(kind => library.Value![kind]?.AsObject() ?? []).Any(file => Path.GetFileName(file.Key) != "_._")
               select library.Key;
    }

    private static List<(string Licence, string Name)> Entries() =>
    [
        .. from section in Repository.Text("NOTICE.txt").Split("\n== ").Skip(1)
           from line in Regex.Matches(section, @"(?m)^\* (.*)")
           from name in line.Groups[1].Value.Split(", ")
           select (section.Split(" ==")[0], name),
    ];

    private static bool Covers(string name, string package) =>
        name.EndsWith(".*", StringComparison.Ordinal) ? $"{package}.".StartsWith(name[..^1], StringComparison.Ordinal) : name == package;

    /// <summary>Null if the package only links to its licence, or has it as a file.</summary>
    private static string? DeclaredLicenceOf(string package)
    {
        string folder = Assets["packageFolders"]!.AsObject()
            .Select(cache => Path.Combine(cache.Key, package.ToLowerInvariant())).First(Directory.Exists);
        return XElement.Load(Directory.GetFiles(folder, "*.nuspec").Single()).Descendants()
            .SingleOrDefault(element => element.Name.LocalName == "license" && (string?)element.Attribute("type") == "expression")?.Value;
    }
}
