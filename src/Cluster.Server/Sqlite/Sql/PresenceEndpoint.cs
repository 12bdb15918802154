using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Sqlite.Client;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Holds the request by which a client shows that its process lives (docs/formats/sql-session.md). If the connection closes first, a notice
/// tells the writers to end the client's transactions. A node that stops or dies sends none.
/// </summary>
internal sealed class PresenceEndpoint(PageLogHost host, ClusterDatabases databases, HttpContext context)
{
    /// <summary>Well below the timeouts of proxies, which would look like the client's end.</summary>
    private static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(5);

    /// <summary>A proxy may have closed the connection. A client that lives has this long to say so.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private string Database => context.RouteValue("database");

    public Task HandleAsync()
    {
        if (ReferenceEquals(Caller.Of(context), Caller.Node)) return databases.LostClients.ReceiveAsync(context);
        if (!Guid.TryParse(context.Query("client"), out var client) || !Guid.TryParse(context.Query("notice"), out var notice))
            return SqlEndpoint.RefuseAsync(context, new(Status400BadRequest, "expected ?client=UUID&notice=UUID"));
        return host.Stopping.IsCancellationRequested
            ? SqlEndpoint.RefuseAsync(context, new(SqlCallException.NotCommitted, "the node is stopping"))
            : HoldAsync(client, notice);
    }

    private async Task HoldAsync(Guid client, Guid notice)
    {
        var lost = NamesIn(Presence.KeyHeader).Cast<Guid?>().FirstOrDefault();
        foreach (var living in NamesIn(Presence.SparesHeader).Take(Presence.SparesMax))
            _ = databases.LostClients.SpareAsync(host, Database, living);
        context.Response.ContentType = HttpExchange.TextType;
        await context.Response.WriteAsync("present\n", CancellationToken.None).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.Stopping);
        await Task.Delay(HoldTime, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!context.RequestAborted.IsCancellationRequested) return;
        await Task.Delay(Grace, host.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (host.Stopping.IsCancellationRequested) return;
        if (lost is { } name) await databases.LostClients.EndAsync(host, Database, name).ConfigureAwait(false);
        else await AbandonAsync(client, notice).ConfigureAwait(false);
    }

    private IEnumerable<Guid> NamesIn(string header)
    {
        foreach (string text in context.Request.Headers.GetCommaSeparatedValues(header))
            if (Guid.TryParse(text, out var key)) yield return Presence.NameOf(key);
    }

    /// <summary>The provider of 0.6.0 sends no key. It has a presence for each database and user.</summary>
    private async Task AbandonAsync(Guid client, Guid notice)
    {
        var pipeline = new { session = new { id = notice, abandons = client }, requests = new[] { new { type = "close" } } };
        var endpoint = new SqlEndpoint(host, databases, context, SqlCall.Pipeline) { Aborted = host.Stopping };
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        try
        {
            (await endpoint.RouteAsync(JsonSerializer.SerializeToUtf8Bytes(pipeline), memory).ConfigureAwait(false)).Dispose();
        }
        catch (Exception e) when (e is SqlCallException or OperationCanceledException)
        {
            // The client lives, or nobody is left to get this error. A writer that cannot be reached has its idle limit.
        }
    }
}
