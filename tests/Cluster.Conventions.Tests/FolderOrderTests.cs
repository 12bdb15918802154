using System.Reflection;
using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>
/// Holds the levels that ARCHITECTURE.md gives to the top-level folders of a project. A type belongs to the folder of its source file,
/// because one that HOCON files name keeps its namespace.
/// </summary>
public partial class FolderOrderTests
{
    /// <summary>Stands for the files beside the project file. They are below all folders.</summary>
    private const string NoFolder = "";

    private const BindingFlags Constants = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static;

    public static TheoryData<string> Projects => ["Cluster.Shards", "Cluster.Server"];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Each_folder_has_a_level(string project)
    {
        var folders = SourcesOf(project).Select(source => source.Folder).Append(NoFolder).Distinct();
        Assert.Equal(folders.Order(), LevelsOf(project).Keys.Order());
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_folder_uses_only_folders_of_lower_levels(string project)
    {
        var levels = LevelsOf(project);
        var sources = SourcesOf(project);
        var homes = HomesOf(Assembly.Load(project), sources);
        var compiled = CompiledUses(homes).ToList();
        var constants = ConstantUses(homes, sources).ToList();
        Assert.Contains(compiled, use => use.User.Folder != use.Used.Folder);
        Assert.Contains(constants, use => use.User.Folder != use.Used.Folder);

        var faults = compiled.Concat(constants)
            .Where(use => use.User.Folder != use.Used.Folder && levels[use.User.Folder] <= levels[use.Used.Folder])
            .Select(use => $"{use.User.Path} uses {use.Name} of {use.Used.Path}")
            .Distinct().Order().ToList();
        Assert.True(faults.Count == 0, $"against the order in ARCHITECTURE.md:\n{string.Join('\n', faults)}");
    }

    [Fact]
    public void The_Redis_port_SQL_and_buckets_stand_side_by_side()
    {
        var levels = LevelsOf("Cluster.Server");
        Assert.Equal(levels["Redis"], levels["Sqlite"]);
        Assert.Equal(levels["Redis"], levels["Buckets"]);
    }

    private static Dictionary<string, int> LevelsOf(string project)
    {
        var rows = Repository.Text("ARCHITECTURE.md").Split('\n')
            .SkipWhile(line => !line.StartsWith($"| level | `src/{project}` |", StringComparison.Ordinal))
            .TakeWhile(line => line.StartsWith('|'));
        var levels = new Dictionary<string, int> { [NoFolder] = 0 };
        foreach (var row in rows.Select(line => RowWithLevel().Match(line)).Where(row => row.Success))
            levels.Add(row.Groups["folder"].Value, int.Parse(row.Groups["level"].Value));
        return levels;
    }

    private static List<Source> SourcesOf(string project) =>
    [
        .. from file in Repository.Sources("src", project)
           let path = Path.GetRelativePath(Repository.Path("src", project), file).Replace('\\', '/')
           select new Source(path, Comment().Replace(Repository.Text(file), "")),
    ];

    /// <summary>The source of each type. A nested type has that of its outermost type.</summary>
    private static Dictionary<Type, Source> HomesOf(Assembly assembly, List<Source> sources)
    {
        var declared = (from source in sources
                        let space = Namespace().Match(source.Code).Groups[1].Value
                        from type in TopLevelType().Matches(source.Code)
                        select (Name: $"{space}.{type.Groups["name"].Value}", Source: source))
            .ToLookup(type => type.Name, type => type.Source);
        var homes = new Dictionary<Type, Source>();
        foreach (var type in assembly.GetTypes())
        {
            string name = type.FullName!.Split('+', '`')[0];
            if (IsGenerated(name)) continue;
            Assert.True(declared[name].DistinctBy(part => part.Folder).Count() == 1, $"{name} must be declared in exactly one folder");
            homes.Add(type, declared[name].First());
        }

        return homes;
    }

    private static bool IsGenerated(string name) => !name.StartsWith("Cluster.", StringComparison.Ordinal);

    private static IEnumerable<Use> CompiledUses(Dictionary<Type, Source> homes) =>
        from user in homes
        from type in CompiledCode.TypesUsedBy(user.Key)
        let used = type.IsGenericType ? type.GetGenericTypeDefinition() : type
        where homes.ContainsKey(used)
        select new Use(user.Value, homes[used], used.Name);

    /// <summary>The compiler copies a constant into its user, so only the source shows that use.</summary>
    private static IEnumerable<Use> ConstantUses(Dictionary<Type, Source> homes, List<Source> sources)
    {
        var constants = (from home in homes
                         from field in home.Key.GetFields(Constants)
                         where field.IsLiteral && !field.IsPrivate
                         select (Name: $"{home.Key.Name}.{field.Name}", Source: home.Value))
            .ToLookup(constant => constant.Name, constant => constant.Source);
        return from user in sources
               from name in MemberAccess().Matches(user.Code).Select(access => access.Groups["name"].Value)
               from used in constants[name]
               select new Use(user, used, name);
    }

    [GeneratedRegex(@"^\| (?<level>\d+) \| `(?<folder>\w+)` \|")]
    private static partial Regex RowWithLevel();

    [GeneratedRegex(@"^ *//.*", RegexOptions.Multiline)]
    private static partial Regex Comment();

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^(\w+ )*((class|struct|record|interface|enum) (?<name>[A-Z]\w*)|delegate .*? (?<name>[A-Z]\w*)(<\w+>)?\()",
        RegexOptions.Multiline)]
    private static partial Regex TopLevelType();

    [GeneratedRegex(@"\b(?=(?<name>[A-Z]\w*\.[A-Z]\w*))")]
    private static partial Regex MemberAccess();

    private sealed record Source(string Path, string Code)
    {
        public string Folder { get; } = Path.Split('/') is [var folder, _, ..] ? folder : NoFolder;
    }

    private sealed record Use(Source User, Source Used, string Name);
}
