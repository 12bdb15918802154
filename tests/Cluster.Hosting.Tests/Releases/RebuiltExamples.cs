using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Builds the examples of all releases against this checkout's libraries, as a user does who raises their version.</summary>
public sealed class RebuiltExamples : IAsyncLifetime, IDisposable
{
    private const string Libraries = "../../src";

    private readonly TemporaryFolder _folder = new();

    public async Task InitializeAsync()
    {
        _folder.File("examples.slnx", $"<Solution>{string.Concat(BuiltTree.Versions.Select(Copy))}</Solution>");
        foreach (string file in new[] { "Directory.Packages.props", "global.json" }) _folder.File(file, Repository.Text(file));
        using var terminal = new Terminal(_folder.Path, ownNetwork: false, TimeSpan.FromMinutes(10));
        // The libraries are neither restored nor built again: other tests are running them. There may be no network.
        await terminal.OutputAsync(
            $"dotnet build -c {BuiltTree.Current.Configuration} -m:1 -v quiet --no-dependencies -p:RestoreRecursive=false "
            + $"--source '{BuiltTree.Current.PackageFolder}' "
            + "-p:ShouldUnsetParentConfigurationAndPlatform=false -p:RunAnalyzers=false -p:CreateHardLinksForCopyLocalIfPossible=true");
    }

    /// <summary>The command that runs an example on this checkout's libraries.</summary>
    public string CommandOf(string version, string example, bool isRecompiled)
    {
        string old = BuiltTree.Release(version).AssemblyOf(example);
        if (!UsesLibraries(version, example)) return $"dotnet '{old}'";
        var tree = BuiltTree.Current with { Root = Path.Combine(_folder.Path, version) };
        string recompiled = Path.Combine(tree.Root, "artifacts", "obj", example, tree.Configuration, example + ".dll");
        File.Copy(isRecompiled ? recompiled : old, tree.AssemblyOf(example), overwrite: true);
        return $"dotnet '{tree.AssemblyOf(example)}'";
    }

    /// <summary>The others only talk to a node, so there is nothing to recompile them against.</summary>
    public static bool UsesLibraries(string version, string example) =>
        File.ReadAllText(Path.Combine(BuiltTree.Release(version).Root, "examples", example, example + ".csproj")).Contains(Libraries);

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _folder.Dispose();

    /// <summary>Returns the release's part of the solution.</summary>
    private string Copy(string version)
    {
        var release = BuiltTree.Release(version);
        string[] examples = [.. release.Examples.Where(example => UsesLibraries(version, example))];
        var files = examples.SelectMany(name =>
            Directory.GetFiles(Path.Combine(release.Root, "examples", name), "*", SearchOption.AllDirectories));
        foreach (string file in files.Append(Path.Combine(release.Root, "Directory.Build.props")))
        {
            string copy = Path.Combine(_folder.Path, version, Path.GetRelativePath(release.Root, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.WriteAllText(copy, File.ReadAllText(file).Replace(Libraries, Repository.Path("src")));
        }

        var projects = examples.Select(name => $"<Project Path='{version}/examples/{name}/{name}.csproj' />");
        return $"<Folder Name='/{version}/'>{string.Concat(projects)}</Folder>";
    }
}
