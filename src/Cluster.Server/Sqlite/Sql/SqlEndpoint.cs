using System.Globalization;
using System.Text;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.PageLogs;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using static Cluster.Server.Sqlite.Sql.SqlCallException;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Takes one Hrana request to the writer (docs/sqlite/sql.md).
/// Invariant: it makes another attempt only when the last one has committed nothing and never will.
/// </summary>
internal sealed class SqlEndpoint(PageLogHost host, ClusterDatabases databases, HttpContext context, string route)
{
    /// <summary>libSQL's clients read an error only if its type has no parameters.</summary>
    private const string JsonType = "application/json";
    private const string PackedType = "application/octet-stream";
    private const long BodyBytesMin = 30_000_000;

    private static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(20);

    private readonly string _name = context.RouteValue("database");

    /// <summary>Ends the attempts.</summary>
    public CancellationToken Aborted { private get; init; } = context.RequestAborted;

    public static Task RefuseAsync(HttpContext context, SqlCallException e) => context.ReplyAsync(
        e.Status, JsonSerializer.SerializeToUtf8Bytes(new { message = e.Message, code = e.Code, error = e.Message }), JsonType);

    /// <summary>A client resolves its paths against the URL, which drops a last segment without a slash.</summary>
    public static Task AdviseSlashAsync(HttpContext context) => RefuseAsync(
        context, new(Status400BadRequest, $"the URL must name the database and end with a slash: {SqliteEndpoint.Path}/NAME/"));

    public async Task HandleAsync()
    {
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        try
        {
            var body = await ReadBodyAsync().ConfigureAwait(false);
            if (SqlForwarding.CallOf(context) is var (id, generation, user))
            {
                var call = CallOf(id, user, body) with { Settles = SqlForwarding.Settles(context) };
                using var reply = await RunHereAsync(call, generation, memory, Aborted).ConfigureAwait(false);
                context.Response.Headers[SqlForwarding.TxidHeader] = reply.Txid?.ToString(CultureInfo.InvariantCulture);
                await SendAsync("{", reply).ConfigureAwait(false);
            }
            else if (route.Split('/') is ["v1", var type])
            {
                using var reply = await RouteAsync(Hrana1.ToPipeline(body.Span, type), memory).ConfigureAwait(false);
                await Hrana1.ReplyAsync(context, reply, JsonType).ConfigureAwait(false);
            }
            else
            {
                using var reply = await RouteAsync(body, memory).ConfigureAwait(false);
                await SendAsync($"{{\"txid\":{reply.Txid?.ToString(CultureInfo.InvariantCulture) ?? "null"},", reply).ConfigureAwait(false);
            }
        }
        catch (SqlCallException e)
        {
            await RefuseAsync(context, e).ConfigureAwait(false);
        }
    }

    private SqlCall CallOf(Guid id, SqlUser user, ReadOnlyMemory<byte> body) => route.StartsWith("v1", StringComparison.Ordinal)
        ? new(id, user, body, SqlCall.Pipeline2)
        : new(id, user, body, route);

    private async Task<ReadOnlyMemory<byte>> ReadBodyAsync()
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = Math.Max(BodyBytesMin, 2L * databases.Limits.LengthMax);
        try
        {
            return await new BodyBudget(MemoryBudget.OfProcess).ReadAsync(context).ConfigureAwait(false);
        }
        catch (Exception e) when (e is BadHttpRequestException or PageLogException)
        {
            throw new SqlCallException((e as BadHttpRequestException)?.StatusCode ?? NotCommitted, e.Message);
        }
    }

    /// <summary>Takes a pipeline to the writer, as the caller.</summary>
    /// <exception cref="SqlCallException">It has no reply.</exception>
    public async Task<SqlReply> RouteAsync(ReadOnlyMemory<byte> body, MemoryLease memory)
    {
        var caller = Caller.Of(context);
        var user = new SqlUser(caller.Name, caller.Has(Right.WriteDatabase, _name));
        long end = SqlLimits.After(databases.Limits.Wait);
        for (int attempt = 0; ; attempt++)
        {
            if (databases.Unavailability is { } cause) throw new SqlCallException(NotCommitted, cause);
            try
            {
                var database = await databases.FindAsync(_name, confirm: attempt > 0, Aborted).ConfigureAwait(false)
                    ?? throw new SqlCallException(Status404NotFound, ClusterDatabases.Missing(_name));
                return await AttemptAsync(database, CallOf(Guid.NewGuid(), user, body), memory).ConfigureAwait(false);
            }
            catch (Exception e) when (e is PageLogException or SqlCallException { Status: NotWriter })
            {
                if (SqlLimits.IsPast(end))
                    throw new SqlCallException(NotCommitted, $"no writer in cluster.sqlite.limits.wait: {e.Message}");
            }

            await Task.Delay(RetryStep * Math.Min(attempt + 1, 10), Aborted).ConfigureAwait(false);
        }
    }

    private async Task<SqlReply> AttemptAsync(ClusterDatabase database, SqlCall call, MemoryLease memory)
    {
        var head = database.Head;
        try
        {
            return await SendToWriterAsync(call, Aborted).ConfigureAwait(false);
        }
        catch (SqlCallException e) when (e.Status == Unknown)
        {
            using var follower = database.Follow();
            return await LostReply.FindAsync(follower, head, call.Id, SettleAsync, databases.Limits.Wait, Aborted).ConfigureAwait(false)
                ?? throw NoWriter(database);
        }

        Task<SqlReply> SendToWriterAsync(SqlCall sent, CancellationToken cancellation) => head.Holder == host.Self.NodeId
            ? RunHereAsync(sent, head.Generation, memory, cancellation)
            : SqlForwarding.SendAsync(host, database, head, sent, memory, cancellation);

        async Task SettleAsync(CancellationToken cancellation) =>
            (await SendToWriterAsync(call with { Body = default, Settles = true }, cancellation).ConfigureAwait(false)).Dispose();
    }

    private Task<SqlReply> RunHereAsync(SqlCall call, long generation, MemoryLease memory, CancellationToken aborted) =>
        databases.Find(_name) is var database && database?.Writer is { IsEnding: false } writer && writer.Head.Generation == generation
            ? writer.Sql.RunAsync(call, memory, aborted)
            : throw NoWriter(database);

    internal static SqlCallException NoWriter(ClusterDatabase? database) => database?.Loss is { } loss
        ? new(Damaged, $"SQLite database {database.Name}: {loss}")
        : new(NotWriter, database?.Problem ?? "the writer is changing");

    /// <param name="start">Takes the place of the reply's first brace.</param>
    private async Task SendAsync(string start, SqlReply reply)
    {
        var response = context.Response;
        bool isPacked = context.Request.Headers.Accept.ToString().StartsWith(PackedType, StringComparison.Ordinal);
        response.ContentType = route == SqlCall.Cursor ? "application/x-ndjson" : isPacked ? PackedType : JsonType;
        response.ContentLength = start.Length + reply.Length - 1;
        await response.StartAsync(Aborted).ConfigureAwait(false);

        // This names the size that it needs. Once the client has gone, a request for any size gets an empty buffer.
        Encoding.ASCII.GetBytes(start, response.BodyWriter);
        foreach (var piece in reply.Pieces()) await response.BodyWriter.WriteAsync(piece, Aborted).ConfigureAwait(false);
    }
}
