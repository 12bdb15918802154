using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Three nodes that scenarios share in turn. Each scenario starts with a recovered cluster. After a failure, the logs are printed and
/// the next scenario gets a new cluster.
/// </summary>
public class SharedCluster : IDisposable
{
    private ThreeNodes? _nodes;

    internal async Task RunAsync(ITestOutputHelper output, Func<ThreeNodes, Task> scenario)
    {
        if (_nodes is null)
        {
            _nodes = NewNodes();
            await OrShowLogsAsync(output, nodes => nodes.StartAsync());
        }

        await OrShowLogsAsync(output, nodes => nodes.MakeWholeAsync());
        await OrShowLogsAsync(output, scenario);
    }

    public void Dispose()
    {
        _nodes?.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected virtual ThreeNodes NewNodes() => new();

    private async Task OrShowLogsAsync(ITestOutputHelper output, Func<ThreeNodes, Task> step)
    {
        try
        {
            await step(_nodes!);
            if (Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS_LOGS") is not null) output.WriteLine(_nodes!.Logs());
        }
        catch (Exception failure)
        {
            output.WriteLine(_nodes!.Logs());
            // Repeat the cause after the logs, in case only the end of the output is kept.
            output.WriteLine(failure.ToString());
            _nodes.Dispose();
            _nodes = null;
            throw;
        }
    }
}

[CollectionDefinition(Name)]
public class SharedClusterUsers : ICollectionFixture<SharedCluster>
{
    public const string Name = "shared cluster";
}
