using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>A source tree with its build: this checkout, or the last release from .ci/releases.</summary>
internal sealed record BuiltTree(string Root, string Configuration)
{
    public static BuiltTree Current { get; } = new(Repository.Root, new DirectoryInfo(AppContext.BaseDirectory).Name);

    public static string ReleaseVersion { get; } = Regex.Match(Repository.Text(".ci", "releases"), @"(?m)^version=(\S+)").Groups[1].Value;

    /// <summary>No theory may read it while tests are listed. It can throw, and under Wine the listing then hangs.</summary>
    public static BuiltTree Release
    {
        get
        {
            string folder = Environment.GetEnvironmentVariable("CLUSTER_RELEASES") ?? Path.Combine(Path.GetTempPath(), "cluster-releases");
            string root = Path.Combine(folder, ReleaseVersion);
            Assert.True(File.Exists(Path.Combine(root, "complete")), $"{folder} lacks {ReleaseVersion}: run .ci/releases");
            return new(root, "release");
        }
    }

    /// <summary>No program can reference the tool's package.</summary>
    public IEnumerable<string> Packages => ProjectsIn("src").Where(name => name != "Cluster.Tool");

    public IEnumerable<string> Examples => ProjectsIn("examples");

    /// <summary>The packages' assemblies, and all that they were compiled against.</summary>
    public IEnumerable<string> References => Packages.Select(AssemblyOf)
        .Concat(FrameworkOf(typeof(object))).Concat(FrameworkOf(typeof(Microsoft.AspNetCore.Http.HttpContext)))
        .Concat(Packages.SelectMany(DependenciesOf)).DistinctBy(Path.GetFileName);

    /// <summary>Where NuGet keeps what the build has restored.</summary>
    public string PackageFolder => AssetsOf("Cluster.Node")["packageFolders"]!.AsObject().First().Key;

    public string AssemblyOf(string project) => Path.Combine(Root, "artifacts", "bin", project, Configuration, project + ".dll");

    private static string[] FrameworkOf(Type type) => Directory.GetFiles(Path.GetDirectoryName(type.Assembly.Location)!, "*.dll");

    private IEnumerable<string> ProjectsIn(string folder) => new DirectoryInfo(Path.Combine(Root, folder)).GetDirectories()
        .Where(project => project.GetFiles("*.csproj").Length > 0).Select(project => project.Name).Order();

    private JsonNode AssetsOf(string project) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(Root, "artifacts", "obj", project, "project.assets.json")))!;

    /// <summary>The output folder of a library lacks its NuGet packages.</summary>
    private IEnumerable<string> DependenciesOf(string project)
    {
        var assets = AssetsOf(project);
        return from library in assets["targets"]![0]!.AsObject()
               from file in library.Value!["compile"]?.AsObject() ?? []
               from cache in assets["packageFolders"]!.AsObject()
               let path = Path.Combine(cache.Key, library.Key.ToLowerInvariant(), file.Key)
               where Path.GetExtension(path) == ".dll" && File.Exists(path)
               select path;
    }
}
