using System.IO.Compression;
using System.Xml.Linq;
using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>This build's packages in two versions that no package cache holds, and projects that use them.</summary>
public sealed class PackageFeed : IAsyncLifetime, IDisposable
{
    /// <summary>Packed like the releases up to 0.4.0: it accepts later versions of its dependencies, and has no check.</summary>
    public const string Old = "98.0.0";

    public const string New = "99.0.0-preview";

    /// <summary>A package of somebody else, in the version <see cref="Old"/>.</summary>
    public const string Foreign = "Cluster.Storage.Extras";

    private readonly TemporaryFolder _folder = new();

    private string Feed => Path.Combine(_folder.Path, "feed");

    public async Task InitializeAsync()
    {
        var projects = BuiltTree.Current.Packages.Select(name => $"<Project Path='{Repository.Path("src", name, name + ".csproj")}' />");
        _folder.File("packages.slnx", $"<Solution>{string.Concat(projects)}</Solution>");
        _folder.File("global.json", Repository.Text("global.json"));
        using var terminal = NewTerminal();
        // Nothing is written into the checkout: other tests are running its libraries.
        await terminal.OutputAsync(
            $"dotnet pack packages.slnx --no-build -c {BuiltTree.Current.Configuration} -m:1 -v quiet -p:Version={New} "
            + $"-p:IncludeSymbols=false -p:PackageOutputPath='{Feed}' -p:NuspecOutputPath='{_folder.Path}/nuspecs/'");
        foreach (string package in BuiltTree.Current.Packages) CopyAsOld(package, package);
        // Any assembly serves, if the projects do not get it from another package too.
        CopyAsOld("Cluster.Sqlite.Daemon", Foreign);
    }

    /// <summary>The version ranges that a new package asks of this product's other packages.</summary>
    public IEnumerable<string> RangesOf(string package)
    {
        using var archive = ZipFile.OpenRead(FileOf(package, New));
        using var nuspec = archive.GetEntry(package + ".nuspec")!.Open();
        return [.. OwnDependencies(XElement.Load(nuspec)).Select(dependency => dependency.Attribute("version")!.Value)];
    }

    /// <param name="references">Items of MSBuild.</param>
    public void AddProject(string name, params string[] references)
    {
        Directory.CreateDirectory(Path.Combine(_folder.Path, name));
        _folder.File(Path.Combine(name, name + ".csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net{Environment.Version.ToString(2)}</TargetFramework>
                <NuGetAudit>false</NuGetAudit>
                <RestorePackagesPath>{Path.Combine(_folder.Path, "cache")}</RestorePackagesPath>
                <RestoreFallbackFolders>{BuiltTree.Current.PackageFolder}</RestoreFallbackFolders>
                <RestoreSources>{Feed};{BuiltTree.Current.PackageFolder}</RestoreSources>
              </PropertyGroup>
              <ItemGroup>{string.Concat(references)}</ItemGroup>
            </Project>
            """);
    }

    public async Task<(string Output, bool Succeeded)> BuildAsync(string project)
    {
        using var terminal = NewTerminal();
        return await terminal.RunAsync($"dotnet build {project} -m:1 -v quiet -clp:NoSummary 2>&1");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _folder.Dispose();

    private static IEnumerable<XElement> OwnDependencies(XElement nuspec) => nuspec.Descendants(nuspec.Name.Namespace + "dependency")
        .Where(dependency => BuiltTree.Current.Packages.Contains(dependency.Attribute("id")!.Value));

    private Terminal NewTerminal() => new(_folder.Path, ownNetwork: false, TimeSpan.FromMinutes(10));

    private string FileOf(string package, string version) => Path.Combine(Feed, $"{package}.{version}.nupkg");

    private void CopyAsOld(string package, string name)
    {
        File.Copy(FileOf(package, New), FileOf(name, Old));
        using var archive = ZipFile.Open(FileOf(name, Old), ZipArchiveMode.Update);
        var checks = archive.Entries.Where(entry => entry.FullName.StartsWith("buildTransitive/", StringComparison.Ordinal));
        foreach (var check in checks.ToArray()) check.Delete();

        var entry = archive.GetEntry(package + ".nuspec")!;
        XElement nuspec;
        using (var input = entry.Open()) nuspec = XElement.Load(input);
        entry.Delete();

        nuspec.Descendants(nuspec.Name.Namespace + "id").Single().Value = name;
        nuspec.Descendants(nuspec.Name.Namespace + "version").Single().Value = Old;
        if (name == Foreign) nuspec.Descendants(nuspec.Name.Namespace + "dependency").Remove();
        foreach (var dependency in OwnDependencies(nuspec)) dependency.SetAttributeValue("version", Old);
        using var output = archive.CreateEntry(name + ".nuspec").Open();
        nuspec.Save(output);
    }
}
