using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Ends the transactions that a dead process has in any database, by a notice to every node (docs/formats/sql-session.md). Thread-safe.
/// Invariant: a node that has spared a name ignores a later notice of its end.
/// </summary>
internal sealed class LostClients(ClusterDatabases databases)
{
    private const string Ends = "ends", Spares = "spares";

    private readonly RecentSet<Guid> _spared = new();

    /// <param name="database">Any name. It only completes the route.</param>
    public Task EndAsync(PageLogHost host, string database, Guid client) =>
        Task.WhenAll(TellOthersAsync(host, database, Ends, client), EndHereAsync(client));

    /// <inheritdoc cref="EndAsync"/>
    public Task SpareAsync(PageLogHost host, string database, Guid client)
    {
        SpareHere(client);
        return TellOthersAsync(host, database, Spares, client);
    }

    /// <summary>For the notice of another node.</summary>
    public Task ReceiveAsync(HttpContext context)
    {
        if (Guid.TryParse(context.Query(Spares), out var living)) SpareHere(living);
        return Guid.TryParse(context.Query(Ends), out var lost) ? EndHereAsync(lost) : Task.CompletedTask;
    }

    private static Task TellOthersAsync(PageLogHost host, string database, string notice, Guid client)
    {
        if (host.Self.Backend is null) return Task.CompletedTask;
        string target = $"{SqliteEndpoint.Path}/{Uri.EscapeDataString(database)}/presence?{notice}={client}";
        var others = host.Self.Topology.Current.Nodes.Where(node => node.Id != host.Self.NodeId);
        return Task.WhenAll(others.Select(node => TellAsync(host, node, target)));
    }

    private static async Task TellAsync(PageLogHost host, NodeView node, string target)
    {
        var request = new ForwardedRequest(node, HttpMethod.Get, target, Body: default)
        {
            Patience = host.Self.WriteTimeout, GivesUp = static () => true,
        };
        try
        {
            await host.ForwardAsync(request, static (reply, end) => reply.Content.ReadAsByteArrayAsync(end), host.Stopping)
                .ConfigureAwait(false);
        }
        catch (ForwardingException)
        {
            // Nobody is left to get this error. The writers of a node that cannot be reached have their idle limit.
        }
    }

    private void SpareHere(Guid client)
    {
        lock (_spared) _spared.Add(client);
    }

    private Task EndHereAsync(Guid client)
    {
        lock (_spared)
            if (_spared.Contains(client)) return Task.CompletedTask;
        return Task.WhenAll(databases.All.Select(database => database.Writer?.Sql.EndClientAsync(client) ?? Task.CompletedTask));
    }
}
