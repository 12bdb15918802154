using System.Reflection;
using System.Text.RegularExpressions;
using Cluster.Node.Tests;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>
/// A release's listing has every public type. It has the members of the types in the packages for users, of those that their signatures
/// lead to, and of those that the docs name. CLUSTER_WRITE_API=VERSION writes the listing of this build.
/// </summary>
public sealed class ReleasedApiTests
{
    private static readonly string[] ForUsers =
    [
        "Cluster.Hosting", "Cluster.Sqlite", "Cluster.Sqlite.Client", "Cluster.Buckets", "Cluster.Persistence", "Cluster.Journal",
        "Cluster.Journal.Embedded",
    ];

    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "fixtures", "api");

    private static readonly Type[] Types =
    [
        .. Directory.GetDirectories(Path.Combine(Repository.Root, "src")).Select(path => Path.GetFileName(path))
            .Where(name => File.Exists(Path.Combine(AppContext.BaseDirectory, name + ".dll")))
            .SelectMany(name => Assembly.Load(name).GetExportedTypes()),
    ];

    private static readonly string[] Current = [.. Types.SelectMany(type => ApiListing.MembersOf(type).Append(type.FullName!))];

    private static HashSet<string> Released => [.. Directory.GetFiles(Folder, "*.api").SelectMany(File.ReadLines)];

    [Fact]
    public void All_that_was_released_is_still_there_except_the_types_of_deleted_mechanisms()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_WRITE_API") is { } version) Write(version);
        string[] deleted = File.ReadAllLines(Path.Combine(Folder, "deleted.txt"));
        None(Released.Except(Current).Where(line => !deleted.Contains(line) && !deleted.Contains(TypeOf(line))));
    }

    [Fact]
    public void Released_types_ask_nothing_new_of_callers_and_implementers()
    {
        var pinned = Released.Where(line => line.Contains(':')).Select(TypeOf).ToHashSet();
        None(Current.Except(Released).Where(line => pinned.Contains(TypeOf(line)) && Regex.IsMatch(line, ": (abstract|required) ")));
    }

    [Fact]
    public void A_new_type_of_the_engine_is_public_only_if_a_released_one_exposes_it()
    {
        var exposed = ApiListing.Reach(Types.IntersectBy(Released, type => type.FullName));
        None(Types.Except(OfUsers()).Except(exposed).Select(type => type.FullName!));
    }

    [Fact]
    public void Packages_for_users_have_XML_docs() =>
        None(ForUsers.Where(name => !File.Exists(Path.Combine(AppContext.BaseDirectory, name + ".xml"))));

    private static HashSet<Type> OfUsers() =>
        ApiListing.Reach(Types.Where(type => ForUsers.Contains(type.Assembly.GetName().Name) || type == typeof(StoreSchemes)));

    private static string TypeOf(string line) => line.Split(':')[0];

    private static void None(IEnumerable<string> lines) => Assert.True(!lines.Any(), string.Join('\n', lines));

    private static void Write(string version)
    {
        var pages = Directory.GetFiles(Path.Combine(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories);
        var named = pages.SelectMany(page => Regex.Matches(File.ReadAllText(page), @"(?<=`)\w+")).Select(word => word.Value).ToHashSet();
        var members = OfUsers().Union(Types.Where(type => named.Contains(type.Name))).SelectMany(ApiListing.MembersOf);
        File.WriteAllLines(
            Path.Combine(Folder, version + ".api"), members.Concat(Types.Select(type => type.FullName!)).Order(StringComparer.Ordinal));
    }
}
