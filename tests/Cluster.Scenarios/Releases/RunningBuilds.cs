using System.Collections.Concurrent;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>
/// This build and each release, after the same scripts. A build that has the set of defaults runs with it and without. Their nodes and
/// replicators go on running.
/// </summary>
public sealed class RunningBuilds : IAsyncLifetime
{
    private readonly Dictionary<(PastRelease? Release, bool WithSet), Installation> _all = Setups.ToDictionary(
        setup => setup, setup => new Installation(setup.Release, setup.WithSet ? Member.RecommendedDefaults : Member.OlderDefaults));

    /// <summary>The release is null for this build.</summary>
    internal static IEnumerable<(PastRelease? Release, bool WithSet)> Setups =>
        from release in PastRelease.Compared.Append(null)
        from withSet in (bool[])[false, true]
        where !withSet || release is null or { HasSetOfDefaults: true }
        select (release, withSet);

    internal ConcurrentDictionary<(Installation Build, string Script), List<string>> Results { get; } = new();

    public Task InitializeAsync() => Task.WhenAll(_all.Select(async pair =>
    {
        var build = pair.Value;
        await build.StartNodeAsync();
        await build.StartReplicatorAsync(pair.Key.Release);
        foreach (string script in new[] { Scripts.Files, Scripts.Client, Scripts.Requests })
            Results[(build, script)] = await build.RunAsync(script);
    }));

    public Task DisposeAsync()
    {
        foreach (var build in _all.Values) build.Dispose();
        return Task.CompletedTask;
    }

    internal Installation Released(string version, bool withSet) => _all[(PastRelease.Of(version), withSet)];

    internal Installation Current(bool withSet) => _all[(null, withSet)];
}
