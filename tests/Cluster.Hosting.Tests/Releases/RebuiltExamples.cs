using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Builds the examples of the last release against this checkout's libraries, as a user does who raises their version.</summary>
public sealed class RebuiltExamples : IAsyncLifetime, IDisposable
{
    private const string Libraries = "../../src";

    private readonly TemporaryFolder _folder = new();

    public async Task InitializeAsync()
    {
        string[] examples = [.. BuiltTree.Release.Examples.Where(UsesLibraries)];
        Copy(examples);
        var projects = examples.Select(name => $"<Project Path='examples/{name}/{name}.csproj' />");
        _folder.File("examples.slnx", $"<Solution>{string.Concat(projects)}</Solution>");
        foreach (string file in new[] { "Directory.Packages.props", "global.json" }) _folder.File(file, Repository.Text(file));
        using var terminal = new Terminal(_folder.Path, ownNetwork: false, TimeSpan.FromMinutes(10));
        // The libraries are neither restored nor built again: other tests are running them. There may be no network.
        await terminal.OutputAsync(
            $"dotnet build -c {BuiltTree.Current.Configuration} -m:1 -v quiet --no-dependencies -p:RestoreRecursive=false "
            + $"--source '{BuiltTree.Current.PackageFolder}' "
            + "-p:ShouldUnsetParentConfigurationAndPlatform=false -p:RunAnalyzers=false -p:CreateHardLinksForCopyLocalIfPossible=true");
    }

    /// <summary>The command that runs an example on this checkout's libraries.</summary>
    public string CommandOf(string example, bool isRecompiled)
    {
        string old = BuiltTree.Release.AssemblyOf(example);
        if (!UsesLibraries(example)) return $"dotnet '{old}'";
        var tree = BuiltTree.Current with { Root = _folder.Path };
        string recompiled = Path.Combine(tree.Root, "artifacts", "obj", example, tree.Configuration, example + ".dll");
        File.Copy(isRecompiled ? recompiled : old, tree.AssemblyOf(example), overwrite: true);
        return $"dotnet '{tree.AssemblyOf(example)}'";
    }

    /// <summary>The others only talk to a node, so there is nothing to recompile them against.</summary>
    public static bool UsesLibraries(string example) =>
        File.ReadAllText(Path.Combine(BuiltTree.Release.Root, "examples", example, example + ".csproj")).Contains(Libraries);

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _folder.Dispose();

    private void Copy(string[] examples)
    {
        string root = BuiltTree.Release.Root;
        var files = examples.SelectMany(name => Directory.GetFiles(Path.Combine(root, "examples", name), "*", SearchOption.AllDirectories));
        foreach (string file in files.Append(Path.Combine(root, "Directory.Build.props")))
        {
            string copy = Path.Combine(_folder.Path, Path.GetRelativePath(root, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.WriteAllText(copy, File.ReadAllText(file).Replace(Libraries, Repository.Path("src")));
        }
    }
}
