using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Client;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The form of a call on a link, where alone its headers count. <see cref="PageLogHost"/> sends it.</summary>
internal static class SqlForwarding
{
    public const string TxidHeader = "Cluster-Txid";

    private const string CallHeader = "Cluster-Call", SettlesHeader = "Cluster-Settles";
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(250);

    /// <summary>Null if the request comes from a client.</summary>
    public static (Guid Id, long Generation, SqlUser User)? CallOf(HttpContext context) => ReferenceEquals(Caller.Of(context), Caller.Node)
        && context.Request.Headers[CallHeader].ToString().Split(',') is [var id, var generation, var name, var writes]
            ? (Guid.Parse(id), long.Parse(generation, CultureInfo.InvariantCulture), new(Uri.UnescapeDataString(name), bool.Parse(writes)))
            : null;

    public static bool Settles(HttpContext context) => context.Request.Headers.ContainsKey(SettlesHeader);

    /// <param name="head">Names the writer and its lease.</param>
    /// <exception cref="SqlCallException">The call has no reply.</exception>
    public static async Task<SqlReply> SendAsync(
        PageLogHost host, ClusterDatabase database, PageLogHead head, SqlCall call, MemoryLease memory, CancellationToken aborted)
    {
        var writer = host.HolderOf(head) ?? throw SqlEndpoint.NoWriter(database);
        var body = SqlReply.NewBuffer(database.WorkFolder, memory);
        var before = Progress();
        var request = new ForwardedRequest(writer, HttpMethod.Post, $"{SqliteEndpoint.Path}/{database.Name}/{call.Route}", call.Body)
        {
            Headers = { [CallHeader] = $"{call.Id},{head.Generation},{Uri.EscapeDataString(call.User.Name)},{call.User.MayWrite}" },
            ReusesStream = true,
            Patience = Patience,
            GivesUp = IsReplacedAndSilent,
        };
        if (call.Settles) request.Headers[SettlesHeader] = "true";
        try
        {
            return await host.ForwardAsync(request, (reply, end) => ReceiveAsync(reply, body, end), aborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ForwardingException or JsonException)
        {
            body.Dispose();
            int status = e is ForwardingException { MayHaveRun: false } ? SqlCallException.NotWriter : SqlCallException.Unknown;
            throw new SqlCallException(status, e.Message);
        }

        (bool IsReplaced, long Received) Progress() => (database.Head.Generation > head.Generation, body.Length);

        // A writer that has handed over gets one more interval for its last replies.
        bool IsReplacedAndSilent()
        {
            bool isSilent = before.IsReplaced && before.Received == body.Length;
            before = Progress();
            return isSilent;
        }
    }

    /// <summary>The whole reply arrives before any of it goes on, so that a query can still be repeated if the writer dies.</summary>
    private static async Task<SqlReply> ReceiveAsync(HttpResponseMessage reply, RowBuffer body, CancellationToken end)
    {
        var from = await reply.Content.ReadAsStreamAsync(end).ConfigureAwait(false);
        while (await from.ReadAsync(body.GetMemory(), end).ConfigureAwait(false) is > 0 and var count) body.Advance(count);
        if (reply.StatusCode != HttpStatusCode.OK)
            throw new SqlCallException((int)reply.StatusCode, ApiJson.Read<ApiError>(body.Read(0, body.Length)).Error);
        long? txid = reply.Headers.TryGetValues(TxidHeader, out var given) ? long.Parse(given.First(), CultureInfo.InvariantCulture) : null;
        byte[] start = body.Read(0, Math.Min(body.Length, RowBuffer.PieceBytes));
        return new(start, txid) { Rows = body, Gaps = [(start.Length, new(start.Length, body.Length))] };
    }
}
