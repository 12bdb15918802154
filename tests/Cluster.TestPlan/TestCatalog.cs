using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;

namespace Cluster.TestPlan;

/// <summary>Finds the tests in the solution's Release build, without running any of their code.</summary>
internal static partial class TestCatalog
{
    /// <summary>A theory is internal if one of its parameters has an internal type.</summary>
    private const BindingFlags AllMethods = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    public static List<TestMethod> Read(string root) =>
    [
        .. TestProject().Matches(File.ReadAllText(Path.Combine(root, "Cluster.sln")))
            .SelectMany(project => ReadProject(root, project.Groups[1].Value)),
    ];

    private static List<TestMethod> ReadProject(string root, string project)
    {
        string output = Path.Combine(root, "artifacts", "bin", project, "release");
        string runtime = RuntimeEnvironment.GetRuntimeDirectory();
        string aspNet = runtime.Replace("Microsoft.NETCore.App", "Microsoft.AspNetCore.App");
        var libraries = new[] { output, runtime, aspNet }.SelectMany(folder => Directory.GetFiles(folder, "*.dll"));
        using var context = new MetadataLoadContext(new PathAssemblyResolver(libraries.DistinctBy(Path.GetFileName)));
        var assembly = context.LoadFromAssemblyPath(Path.Combine(output, project + ".dll"));
        var types = assembly.GetExportedTypes();
        var looping = LoopingClasses(Path.Combine(root, "tests"), project);

        List<TestMethod> tests = [];
        foreach (var type in types.Where(type => !type.IsAbstract))
        {
            var ofClass = Lineage(type).SelectMany(ancestor => ancestor.GetCustomAttributesData()).ToList();
            foreach (var method in type.GetMethods(AllMethods).Where(IsTest))
            {
                var traits = method.GetCustomAttributesData().Concat(ofClass)
                    .Where(attribute => attribute.AttributeType.Name == "TraitAttribute")
                    .ToLookup(trait => $"{trait.ConstructorArguments[0].Value}", trait => $"{trait.ConstructorArguments[1].Value}");
                tests.Add(new(project, type.FullName!, method.Name)
                {
                    Tier = traits["Tier"].Select(int.Parse).DefaultIfEmpty(1).Max(),
                    Needs = [.. traits["Needs"].SelectMany(names => names.Split(' ')).Distinct().Order(StringComparer.Ordinal)],
                    Data = [.. traits["Data"]],
                    HasLoops = Lineage(type).Any(ancestor => looping.Contains(ancestor.Name)),
                });
            }
        }

        return tests;
    }

    /// <summary>The classes in the files that size a loop, and in the files that use such a class.</summary>
    private static HashSet<string> LoopingClasses(string tests, string project)
    {
        // A helper may be shared, or be a linked file of another project.
        string[] folders = [$"{tests}/{project}/", $"{tests}/Cluster.TestSupport/"];
        string links = File.ReadAllText(Path.Combine(tests, project, project + ".csproj"));
        var sources = Directory.GetFiles(tests, "*.cs", SearchOption.AllDirectories)
            .Where(file => folders.Any(file.StartsWith) || links.Contains(Path.GetRelativePath(tests, file)))
            .Select(File.ReadAllText).ToList();
        var direct = ClassesIn(sources.Where(source => source.Contains("Loops.")));
        return ClassesIn(sources.Where(source => direct.Overlaps(Word().Matches(source).Select(word => word.Value))));

        static HashSet<string> ClassesIn(IEnumerable<string> sources) =>
            [.. sources.SelectMany(source => OuterClass().Matches(source)).Select(declaration => declaration.Groups[1].Value)];
    }

    private static bool IsTest(MethodInfo method) => method.GetCustomAttributesData()
        .Any(attribute => Lineage(attribute.AttributeType).Any(type => type.Name == "FactAttribute"));

    private static IEnumerable<Type> Lineage(Type type) => type.BaseType is { } parent ? Lineage(parent).Prepend(type) : [type];

    /// <summary>The projects that Directory.Solution.targets runs.</summary>
    [GeneratedRegex(@"([\w.]+\.(?:Tests|Scenarios|Simulation))\.csproj")]
    private static partial Regex TestProject();

    [GeneratedRegex(@"^(?:\w+ )*class (\w+)", RegexOptions.Multiline)]
    private static partial Regex OuterClass();

    [GeneratedRegex(@"\b[A-Z]\w+")]
    private static partial Regex Word();
}
