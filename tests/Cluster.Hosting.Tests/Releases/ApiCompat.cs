using System.Xml.Linq;
using Cluster.Node.Tests;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Runs the SDK's ApiCompat, which compares assembly by assembly and follows type forwarders.</summary>
internal static class ApiCompat
{
    public static async Task<ApiBreak[]> CompareAsync(BuiltTree old, BuiltTree current)
    {
        using var folder = new TemporaryFolder();
        string found = folder.File("found.xml", "<Suppressions />");
        folder.File("compare.csproj", $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net{Environment.Version.ToString(2)}</TargetFramework></PropertyGroup>
              <Target Name="Compare" DependsOnTargets="CollectApiCompatInputs">
                <Microsoft.DotNet.ApiCompat.Task.ValidateAssembliesTask {Side("Left", old)} {Side("Right", current)}
                  RoslynAssembliesPath="$(RoslynAssembliesPath)" EnableRuleCannotChangeParameterName="true"
                  GenerateSuppressionFile="true" SuppressionOutputFile="found.xml" />
              </Target>
            </Project>
            """);
        using var terminal = new Terminal(folder.Path, ownNetwork: false, TimeSpan.FromMinutes(10));
        await terminal.OutputAsync("dotnet msbuild -t:Compare -warnAsError");
        return [.. XElement.Load(found).Elements().Select(Read)];
    }

    private static string Side(string side, BuiltTree tree) =>
        $"{new XAttribute($"{side}Assemblies", string.Join(';', tree.Packages.Select(tree.AssemblyOf)))} "
        + new XAttribute($"{side}AssembliesReferences", string.Join(',', tree.References));

    /// <summary>A target is a documentation id, such as M:Namespace.Type.Method(System.Int32).</summary>
    private static ApiBreak Read(XElement found) => new(
        found.Element("Target")!.Value.Split(':')[^1],
        $"breaks rule {found.Element("DiagnosticId")!.Value} of ApiCompat in {Path.GetFileName(found.Element("Left")?.Value)}");
}

/// <param name="Target">The full name of a type or member.</param>
internal sealed record ApiBreak(string Target, string Reason)
{
    /// <param name="scope">The full name of a namespace, type or member.</param>
    public bool IsIn(string scope) =>
        Target.StartsWith(scope, StringComparison.Ordinal) && Target[scope.Length..] is "" or ['.' or '(' or '`', ..];

    public override string ToString() => $"{Target} {Reason}";
}
