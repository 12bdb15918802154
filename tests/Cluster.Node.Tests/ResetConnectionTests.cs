using Cluster.Node.Verbs.Administration;
using Cluster.Server.Http.Documents;
using Cluster.Server.Resources;
using Cluster.Server.Tests.Support;
using Cluster.Sqlite;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>Callers of a server that resets each connection just after accepting it.</summary>
public sealed class ResetConnectionTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly ResettingServer _server = new();

    [Fact]
    public async Task A_verb_says_that_no_node_answers()
    {
        for (int call = 0; call < ResettingServer.Calls; call++)
        {
            var refusal = await Assert.ThrowsAsync<NodeRefusedException>(() =>
                AdminClient.AskAsync<PortsDocument>(_server.Url, HttpMethod.Get, PortsDocument.Path, Patience, default));
            Assert.StartsWith("no node answers", refusal.Message);
        }
    }

    [Fact]
    public async Task The_heartbeat_of_SQLite_databases_logs_a_warning_and_goes_on()
    {
        SqliteReplicationStatus[] synced = [new(default, default, DateTimeOffset.UtcNow, null)];
        for (int call = 0; call < ResettingServer.Calls; call++)
        {
            var log = new LogSignals();
            await new SqliteHeartbeat(_server.Url, TimeSpan.FromHours(1), () => synced, log).SendIfDueAsync();
            Assert.True(log.Warned.IsCompleted);
        }
    }

    public void Dispose() => _server.Dispose();
}
