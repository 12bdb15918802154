using System.ComponentModel;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Many types of the engine are public, but an editor offers only those that users need.</summary>
public sealed class HiddenTypeTests : IDisposable
{
    /// <summary>Types of the engine's packages that the manual names, or that the users' API throws.</summary>
    private static readonly string[] AlsoForUsers =
    [
        "AgeException", "BucketException", "ChangeFeedException", "DurableJournal", "DurableSnapshotStore", "LtxException", "Lz4Exception",
        "ObjectStoreException", "RetryPolicy", "StorageFailedException", "StoreSchemes",
    ];

    /// <summary>Types of the engine that lie in a package for users.</summary>
    private static readonly string[] NotForUsers =
    [
        "LtxChecksum", "LtxDecoder", "LtxEncoder", "LtxFormat", "LtxMerge", "LtxPageIndex", "LtxTrailer", "SqliteWalFrame",
        "SqliteWalReader",
    ];

    private readonly PublicApi _api = new(BuiltTree.Current);

    [Fact]
    public void A_public_type_that_users_do_not_need_is_hidden()
    {
        var others = _api.Types.Where(type => !type.IsNested).Except(Needed());
        None(others.Where(type => !IsHidden(type)), "needs [EditorBrowsable(EditorBrowsableState.Never)], or should be internal");
    }

    [Fact]
    public void No_type_in_the_signatures_of_the_users_API_is_hidden() =>
        None(Needed().Where(IsHidden), "is hidden, but users need it");

    [Fact]
    public void The_listed_types_exist() => Assert.Empty(AlsoForUsers.Concat(NotForUsers).Except(_api.Types.Select(type => type.Name)));

    [Fact, Trait("Tier", "2"), Trait("Needs", "releases")]
    public void A_new_type_of_the_engine_is_public_only_if_a_released_one_exposes_it()
    {
        using var released = new PublicApi(BuiltTree.Release);
        var exposed = _api.Reach(_api.Types.IntersectBy(released.Types.Select(PublicApi.NameOf), PublicApi.NameOf));
        None(_api.Types.Except(_api.ForUsers).Except(exposed), "should be internal");
    }

    [Fact]
    public void Packages_for_users_have_XML_docs() => Assert.All(
        PublicApi.PackagesForUsers, name => Assert.True(File.Exists(Path.ChangeExtension(BuiltTree.Current.AssemblyOf(name), "xml"))));

    public void Dispose() => _api.Dispose();

    private static bool IsInPackageForUsers(Type type) => PublicApi.PackagesForUsers.Contains(type.Assembly.GetName().Name);

    private static Type Outermost(Type type) => type.DeclaringType is { } outer ? Outermost(outer) : type;

    private static bool IsHidden(Type type) => type.CustomAttributes.Any(attribute =>
        attribute.AttributeType.FullName == typeof(EditorBrowsableAttribute).FullName
        && attribute.ConstructorArguments is [{ Value: (int)EditorBrowsableState.Never }]);

    private static void None(IEnumerable<Type> types, string fault)
    {
        string[] lines = [.. types.Select(type => $"{type.Assembly.GetName().Name}: {type.FullName} {fault}").Order()];
        Assert.True(lines.Length == 0, string.Join('\n', lines));
    }

    private static bool IsCalledByUsers(Type type) =>
        IsInPackageForUsers(type) ? !NotForUsers.Contains(type.Name) : AlsoForUsers.Contains(type.Name);

    /// <summary>The top-level types that users call, and those that their signatures lead to.</summary>
    private IEnumerable<Type> Needed()
    {
        var called = _api.Types.Where(type => IsCalledByUsers(Outermost(type)));
        return _api.Reach(called).Select(Outermost).Distinct();
    }
}
