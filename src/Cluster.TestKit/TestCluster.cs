using Cluster.Server.Settings;
using ClusterConnections;

namespace Cluster.TestKit;

/// <summary>
/// Nodes for a test, each a process on loopback with a temporary folder. Disposing ends them and deletes their data.
/// </summary>
public sealed class TestCluster : IAsyncDisposable, IDisposable
{
    /// <summary>Enough for a busy build server.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("cluster-test-");
    private readonly List<TestNode> _nodes = [];
    private int _isDisposed;

    private TestCluster()
    {
    }

    public IReadOnlyList<TestNode> Nodes => _nodes;

    /// <summary>Each node's <see cref="TestNode.Endpoint"/>.</summary>
    public IReadOnlyList<string> Endpoints => [.. _nodes.Select(node => node.Endpoint)];

    /// <summary>The recommended one for StackExchange.Redis.</summary>
    public string ConnectionString => RecommendedConnection.ForStackExchange(Endpoints);

    /// <summary>For a ClusterClient, and so for AddClusterClient.</summary>
    public string ClientConnectionString =>
        RecommendedConnection.ForClient(_nodes.Select(node => (node.Endpoint, node.HttpAddress.Authority)));

    /// <summary>HOCON that leads Cluster.Journal to these nodes.</summary>
    public string JournalConfig => $"akka.persistence.replicated.endpoints = {Definition.ListOf(Endpoints)}";

    /// <summary>Returns when the cluster is healthy.</summary>
    /// <param name="nodes">From 1 to 9. Three survive the loss of one.</param>
    /// <param name="hocon">Settings for all nodes, such as "cluster.shards = 4".</param>
    /// <exception cref="InvalidOperationException">A node has refused its settings. The message has its reason.</exception>
    public static async Task<TestCluster> StartAsync(int nodes = 3, string hocon = "", CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, 9);
        var cluster = new TestCluster();
        try
        {
            cluster.Start(nodes, hocon);
            await cluster.WaitUntilHealthyAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Waits until a node that runs and is not cut off leads the first shard, which is the only one by default.</summary>
    /// <exception cref="TimeoutException">After two minutes.</exception>
    public Task<TestNode> LeaderAsync(CancellationToken cancellationToken = default) => WaitAsync(needsAll: false, cancellationToken);

    /// <summary>Waits until there is a leader, and every node that runs and is not cut off has caught up with it.</summary>
    /// <exception cref="TimeoutException">After two minutes.</exception>
    public Task WaitUntilHealthyAsync(CancellationToken cancellationToken = default) => WaitAsync(needsAll: true, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return;
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync())).ConfigureAwait(false);
        _folder.Delete(recursive: true);
    }

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private void Start(int count, string hocon)
    {
        var switchboard = new Switchboard();
        for (int i = 1; i <= count; i++) _nodes.Add(new TestNode($"node-{i}", In($"node-{i}"), switchboard));
        File.WriteAllText(In("usual.conf"), Definition.FileOf(new Dictionary<string, string>
        {
            ["cluster.memory-limit"] = "512MiB",
            ["cluster.bootstrap-expect"] = $"{count}",
            ["akka.cluster.seed-nodes"] = Definition.ListOf(_nodes.Select(node => node.SeedAddress)),
        }));
        File.WriteAllText(In("given.conf"), hocon);
        foreach (var node in _nodes)
        {
            node.Configure([In("usual.conf"), In("given.conf")]);
            node.Start();
        }
    }

    private string In(string name) => Path.Combine(_folder.FullName, name);

    private async Task<TestNode> WaitAsync(bool needsAll, CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(Poll);
        long since = TimeProvider.System.GetTimestamp();
        while (TimeProvider.System.GetElapsedTime(since) < Patience)
        {
            TestNode[] present = [.. _nodes.Where(node => node is { IsRunning: true, IsCutOff: false })];
            var asking = Task.WhenAll(present.Select(node => node.RoleAsync()));
            string[] roles = await asking.WaitAsync(Patience, cancellation).ConfigureAwait(false);
            if (roles.Count(role => role == NodeProgram.Leads) == 1 && !(needsAll && roles.Contains(NodeProgram.Unsettled)))
                return present[Array.IndexOf(roles, NodeProgram.Leads)];
            await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false);
        }

        throw new TimeoutException($"The cluster {(needsAll ? "is not healthy" : "has no leader")}. Does a majority run?"
            + string.Concat(_nodes.Select(node => $"\n\n{node.Name}:\n{node.LastLines()}")));
    }
}
