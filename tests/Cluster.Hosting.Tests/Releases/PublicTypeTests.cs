using System.ComponentModel;
using System.Reflection;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Only the users' API is public. The analyzer compares it with each project's PublicAPI files.</summary>
public sealed class PublicTypeTests : IDisposable
{
    /// <summary>They make up a node, and users call nothing in them.</summary>
    private static readonly string[] WithoutApi =
    [
        "Cluster.Actors", "Cluster.Archive", "Cluster.Commands", "Cluster.Connections", "Cluster.Node", "Cluster.Replication",
        "Cluster.Server", "Cluster.Shards", "Cluster.Sqlite.Daemon", "Cluster.Storage",
    ];

    private readonly MetadataLoadContext _context = new(new PathAssemblyResolver(BuiltTree.Current.References));

    [Fact]
    public void The_engine_has_no_public_types() =>
        Assert.Equal(WithoutApi, BuiltTree.Current.Packages.Where(package => PublicTypesOf(package) is []));

    [Fact]
    public void No_public_type_is_hidden_from_editors() => Assert.DoesNotContain(
        BuiltTree.Current.Packages.SelectMany(PublicTypesOf),
        type => type.CustomAttributes.Any(attribute => attribute.AttributeType.FullName == typeof(EditorBrowsableAttribute).FullName));

    [Fact]
    public void Packages_with_public_types_have_XML_docs() => Assert.All(
        BuiltTree.Current.Packages.Except(WithoutApi),
        package => Assert.True(File.Exists(Path.ChangeExtension(BuiltTree.Current.AssemblyOf(package), "xml")), package));

    public void Dispose() => _context.Dispose();

    private Type[] PublicTypesOf(string package) => _context.LoadFromAssemblyName(package).GetExportedTypes();
}
