using Cluster.Scenarios.Releases;

namespace Cluster.Twins.Tests;

/// <summary>A source tree with its built libraries and program.</summary>
internal sealed record Build(string Name, string Root, string Configuration)
{
    public static Build Current { get; } = new("this build", Repository.Root, new DirectoryInfo(AppContext.BaseDirectory).Name);

    /// <summary>With * for the name of an assembly.</summary>
    public string Libraries => Path.Join(Root, "artifacts", "bin", "*", Configuration, "*.dll");

    public string Node => Libraries.Replace("*", "Cluster.Node")[..^".dll".Length];

    public static Build Release => new(PastRelease.Version, PastRelease.PathOf(""), "release");
}
