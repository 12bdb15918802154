using Cluster.Scenarios.Import;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;

namespace Cluster.Node.Tests.Support;

/// <summary>One node of three shards, as a process.</summary>
public sealed class RunningNode : IAsyncLifetime
{
    private readonly Folder _folder = new();
    private NodeProcess _process = null!;

    public int Port { get; private set; }

    public Uri Http { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        _process = NodeProcess.StartNode(_folder.Path, "cluster.shards=3", "cluster.write-timeout=30s", Contents.KeepsDates);
        var ready = await _process.ReadyAsync();
        (Port, Http) = (ready.Resp.Port, new Uri($"http://{ready.Http}"));
    }

    public Task DisposeAsync()
    {
        _process.Dispose();
        _folder.Dispose();
        return Task.CompletedTask;
    }
}
