using System.Text.Json;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Holds the request by which a client shows that its process lives (docs/formats/sql-session.md). If the client closes the connection
/// first, the writer is told to end its transactions. A node that stops or dies tells nothing, so it ends none.
/// </summary>
internal sealed class PresenceEndpoint(PageLogHost host, ClusterDatabases databases, HttpContext context)
{
    /// <summary>Well below the timeouts of proxies, which would look like the client's end.</summary>
    private static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(5);

    public Task HandleAsync()
    {
        if (!Guid.TryParse(context.Query("client"), out var client))
            return SqlEndpoint.RefuseAsync(context, new(Status400BadRequest, "expected ?client=UUID"));
        return host.Stopping.IsCancellationRequested
            ? SqlEndpoint.RefuseAsync(context, new(SqlCallException.NotCommitted, "the node is stopping"))
            : HoldAsync(client);
    }

    private async Task HoldAsync(Guid client)
    {
        context.Response.ContentType = HttpExchange.TextType;
        await context.Response.WriteAsync("present\n", CancellationToken.None).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.Stopping);
        await Task.Delay(HoldTime, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (context.RequestAborted.IsCancellationRequested && !host.Stopping.IsCancellationRequested)
            await AbandonAsync(client).ConfigureAwait(false);
    }

    private async Task AbandonAsync(Guid client)
    {
        var pipeline = new { session = new { abandons = client }, requests = new[] { new { type = "close" } } };
        var endpoint = new SqlEndpoint(host, databases, context, SqlCall.Pipeline) { Aborted = host.Stopping };
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        try
        {
            (await endpoint.RouteAsync(JsonSerializer.SerializeToUtf8Bytes(pipeline), memory).ConfigureAwait(false)).Dispose();
        }
        catch (Exception e) when (e is SqlCallException or OperationCanceledException)
        {
            // Nobody is left to get this error. A writer that cannot be reached ends the transactions at its idle limit.
        }
    }
}
