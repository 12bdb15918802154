using System.Xml.Linq;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;

namespace Cluster.Scenarios.Clients;

/// <summary>Builds examples/service outside the checkout, from this build's packages and without a network.</summary>
internal static class PackagedService
{
    /// <summary>No package cache holds it.</summary>
    private const string Version = "99.0.0-preview";

    private static readonly string[] Packages =
    [
        "Cluster.Buckets", "Cluster.Client", "Cluster.Client.EntityFrameworkCore", "Cluster.Client.Journal", "Cluster.Connections",
        "Cluster.Feed", "Cluster.Journal", "Cluster.Platform", "Cluster.Sqlite.Client", "Cluster.Sqlite.EntityFrameworkCore",
    ];

    /// <summary>Returns the path of the program.</summary>
    public static string Build(string folder)
    {
        string feed = $"{folder}/feed", configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
        var projects = Packages.Select(name => $"<Project Path='{Repository.Path("src", name, name + ".csproj")}' />");
        File.WriteAllText($"{folder}/packages.slnx", $"<Solution>{string.Concat(projects)}</Solution>");
        Dotnet(
            "pack", $"{folder}/packages.slnx", "--no-build", "-c", configuration, $"-p:Version={Version}", "-p:IncludeSymbols=false",
            $"-p:PackageOutputPath={feed}", $"-p:NuspecOutputPath={folder}/nuspecs/");

        string source = Directory.CreateDirectory($"{folder}/service").FullName;
        foreach (string file in Directory.GetFiles(Repository.Path("examples", "service"), "*.cs"))
            File.Copy(file, Path.Combine(source, Path.GetFileName(file)));
        File.WriteAllText($"{source}/service.csproj", ProjectFor(feed, cache: $"{folder}/cache"));
        Dotnet("build", source, "-o", $"{folder}/program", "-p:UseSharedCompilation=false");
        return $"{folder}/program/service";
    }

    private static string ProjectFor(string feed, string cache)
    {
        var example = XElement.Load(Repository.Path("examples", "service", "service.csproj"));
        var versions = XElement.Load(Repository.Path("Directory.Packages.props")).Descendants("PackageVersion")
            .ToDictionary(NameOf, package => package.Attribute("Version")!.Value);
        var own = example.Descendants("ProjectReference").Select(project => (Path.GetFileNameWithoutExtension(NameOf(project)), Version));
        var others = example.Descendants("PackageReference").Select(package => (NameOf(package), versions[NameOf(package)]));
        var references = own.Concat(others).Select(package => $"<PackageReference Include='{package.Item1}' Version='{package.Item2}' />");
        using var assets = System.Text.Json.JsonDocument.Parse(Repository.Text("artifacts", "obj", "service", "project.assets.json"));
        string restored = assets.RootElement.GetProperty("packageFolders").EnumerateObject().First().Name;
        return $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net{Environment.Version.ToString(2)}</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <InvariantGlobalization>true</InvariantGlobalization>
                <ServerGarbageCollection>false</ServerGarbageCollection>
                <RunAnalyzers>false</RunAnalyzers>
                <NuGetAudit>false</NuGetAudit>
                <RestorePackagesPath>{cache}</RestorePackagesPath>
                <RestoreFallbackFolders>{restored}</RestoreFallbackFolders>
                <RestoreSources>{feed};{restored}</RestoreSources>
              </PropertyGroup>
              <ItemGroup>{string.Concat(references)}</ItemGroup>
            </Project>
            """;
    }

    private static string NameOf(XElement item) => item.Attribute("Include")!.Value;

    /// <summary>MSBuild prints its errors on stdout.</summary>
    private static void Dotnet(params string[] arguments) =>
        Shell.Run("sh", ["-c", "exec dotnet \"$@\" -m:1 -v quiet -nodeReuse:false >&2", "sh", .. arguments]);
}
