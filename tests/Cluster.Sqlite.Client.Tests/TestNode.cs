using System.Diagnostics;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>One node for all tests, with a database for each.</summary>
public sealed class TestNode : IAsyncLifetime
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private ClusterNode _node = null!;
    private int _databases;

    public Uri Address => _node.HttpAddress;

    /// <summary>As a ClusterClient names it.</summary>
    public string Host => $"{_node.Endpoint}:{Address.Port}";

    public static async Task UntilAsync(Func<bool> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var clock = Stopwatch.StartNew(); !condition(); await timer.WaitForNextTickAsync()) Assert.True(clock.Elapsed < Patience);
    }

    public static ClusterSqliteConnection Open(string connectionString)
    {
        var connection = new ClusterSqliteConnection(connectionString + ";Create=true");
        connection.Open();
        return connection;
    }

    /// <summary>The connection string of a database that does not exist yet. A key that is appended overrides its own.</summary>
    public string NewDatabase() => $"Nodes={Address};Database=test{Interlocked.Increment(ref _databases)};Default Timeout=90";

    public async Task InitializeAsync() =>
        _node = await ClusterNode.StartAsync(options => options.Settings["cluster.sqlite.limits.databases"] = "400");

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();
}

[CollectionDefinition(nameof(TestNode))]
public class SharedNode : ICollectionFixture<TestNode>;
