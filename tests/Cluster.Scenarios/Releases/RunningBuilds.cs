using System.Collections.Concurrent;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>This build and each release, after the same scripts. Their nodes and replicators go on running.</summary>
public sealed class RunningBuilds : IAsyncLifetime
{
    private readonly Dictionary<string, Installation> _released =
        PastRelease.Compared.ToDictionary(release => release.Version, release => new Installation(release));

    internal Installation Current { get; } = new(null);

    internal ConcurrentDictionary<(Installation Build, string Script), List<string>> Results { get; } = new();

    internal Installation this[string version] => _released[version];

    public Task InitializeAsync() => Task.WhenAll(PastRelease.Compared.Append(null).Select(async release =>
    {
        var build = release is null ? Current : this[release.Version];
        await build.StartNodeAsync();
        await build.StartReplicatorAsync(release);
        foreach (string script in new[] { Scripts.Files, Scripts.Client, Scripts.Requests })
            Results[(build, script)] = await build.RunAsync(script);
    }));

    public Task DisposeAsync()
    {
        foreach (var build in _released.Values.Append(Current)) build.Dispose();
        return Task.CompletedTask;
    }
}
