using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Compares the assemblies of every package with those of each release.</summary>
public sealed class ReleasedApiTests
{
    /// <summary>The only release that has lost anything.</summary>
    private const string Unpinned = "0.2.0";

    public static TheoryData<string> Versions => [.. BuiltTree.Versions];

    private static IEnumerable<string> Dropped =>
        from line in File.ReadLines(Repository.Path("tests", "fixtures", "api", "dropped-by-0.3.0.txt"))
        where line is [not '#', ..]
        let parts = line.Split(": ")
        from name in parts[1].Split(' ')
        select $"{parts[0]}.{name}";

    [Theory, MemberData(nameof(Versions)), Trait("Tier", "2"), Trait("Needs", "releases")]
    public async Task All_that_was_public_is_still_in_its_assembly_and_asks_nothing_new(string version)
    {
        var release = BuiltTree.Release(version);
        using PublicApi old = new(release), current = new(BuiltTree.Current);
        ApiBreak[] breaks = [.. await ApiCompat.CompareAsync(release, BuiltTree.Current), .. old.BreaksIn(current)];
        string[] dropped = version == Unpinned ? [.. Dropped] : [];
        string[] forUsers = [.. old.ForUsers.Select(PublicApi.NameOf)];
        None(breaks.Where(found => !dropped.Any(found.IsIn) || forUsers.Any(found.IsIn)));
        None(dropped.Where(name => !breaks.Any(found => found.IsIn(name))).Select(name => $"{name} is listed as dropped, but is there"));
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "releases")]
    public void A_new_type_of_the_engine_is_public_only_if_a_released_one_exposes_it()
    {
        using PublicApi old = new(BuiltTree.Release(BuiltTree.Versions.Last())), current = new(BuiltTree.Current);
        var exposed = current.Reach(current.Types.IntersectBy(old.Types.Select(PublicApi.NameOf), PublicApi.NameOf));
        None(current.Types.Except(current.ForUsers).Except(exposed));
    }

    [Fact]
    public void Packages_for_users_have_XML_docs() =>
        None(PublicApi.PackagesForUsers.Where(name => !File.Exists(Path.ChangeExtension(BuiltTree.Current.AssemblyOf(name), "xml"))));

    private static void None(IEnumerable<object> lines) => Assert.True(!lines.Any(), string.Join('\n', lines));
}
