using Cluster.Server.Redis;
using Cluster.Shards.Topology;

namespace Cluster.Server.Hosting;

/// <summary>The turns in the life of a node that others wait for. Each happens at most once. Thread-safe.</summary>
internal sealed class NodeSignals
{
    private volatile bool _isStopping;

    /// <summary>The node cannot run. The result is the line that says why.</summary>
    public TaskCompletionSource<string> Refused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="NodeHost.IsOutdated"/>
    public TaskCompletionSource Outdated { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="RespServices.Admission"/>
    public TaskCompletionSource Admission { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="NodeHost.Ready"/>
    public TaskCompletionSource<NodeEntry> Ready { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsStopping => _isStopping;

    public void Refuse(string line) => Refused.TrySetResult(line);

    /// <summary>Clients that still wait for their admission get their answers.</summary>
    public void BeginStop()
    {
        _isStopping = true;
        Admission.TrySetResult();
    }
}
