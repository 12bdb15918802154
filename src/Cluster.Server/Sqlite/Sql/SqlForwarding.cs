using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Sqlite.Client;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>A call on its way over a link. Its headers count only there.</summary>
internal static class SqlForwarding
{
    public const string TxidHeader = "Cluster-Txid";

    private const string CallHeader = "Cluster-Call";
    private static readonly TimeSpan LeasePoll = TimeSpan.FromMilliseconds(250);

    /// <summary>Null if the request comes from a client.</summary>
    public static (Guid Id, long Generation, SqlUser User)? CallOf(HttpContext context) => ReferenceEquals(Caller.Of(context), Caller.Node)
        && context.Request.Headers[CallHeader].ToString().Split(',') is [var id, var generation, var name, var writes]
            ? (Guid.Parse(id), long.Parse(generation, CultureInfo.InvariantCulture), new(Uri.UnescapeDataString(name), bool.Parse(writes)))
            : null;

    /// <param name="isOver">Whether the lease has ended, so that a silent writer need not be awaited.</param>
    /// <param name="body">Is disposed with the reply, or after a failure.</param>
    /// <exception cref="SqlCallException">The call has no reply.</exception>
    public static async Task<SqlReply> SendAsync(
        HttpClient client, string url, SqlCall call, long generation, Func<bool> isOver, RowBuffer body, CancellationToken aborted)
    {
        // With content, the client never repeats a request by itself.
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new ReadOnlyMemoryContent(call.Body) };
        request.Headers.Add(CallHeader, $"{call.Id},{generation},{Uri.EscapeDataString(call.User.Name)},{call.User.MayWrite}");
        using var deposed = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        try
        {
            var sending = ExchangeAsync(client, request, body, deposed.Token);
            while (!sending.IsCompleted)
            {
                // A writer that has handed over gets one more interval for its last replies.
                var (wasOver, received) = (isOver(), body.Length);
                await ((Task)sending).WaitAsync(LeasePoll, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (wasOver && !sending.IsCompleted && body.Length == received) await deposed.CancelAsync().ConfigureAwait(false);
            }

            return await sending.ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or JsonException)
        {
            body.Dispose();
            throw new SqlCallException(PeerClient.WasNotSent(e) ? SqlCallException.NotWriter : SqlCallException.Unknown, e.Message);
        }
    }

    /// <summary>The whole reply arrives before any of it goes on, so that a query can still be repeated if the writer dies.</summary>
    private static async Task<SqlReply> ExchangeAsync(HttpClient client, HttpRequestMessage request, RowBuffer body, CancellationToken end)
    {
        using var reply = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, end).ConfigureAwait(false);
        var from = await reply.Content.ReadAsStreamAsync(end).ConfigureAwait(false);
        while (await from.ReadAsync(body.GetMemory(), end).ConfigureAwait(false) is > 0 and var count) body.Advance(count);
        if (reply.StatusCode != HttpStatusCode.OK)
            throw new SqlCallException((int)reply.StatusCode, ApiJson.Read<ApiError>(body.Read(0, body.Length)).Error);
        long? txid = reply.Headers.TryGetValues(TxidHeader, out var given) ? long.Parse(given.First(), CultureInfo.InvariantCulture) : null;
        byte[] start = body.Read(0, Math.Min(body.Length, RowBuffer.PieceBytes));
        return new(start, txid) { Rows = body, Gaps = [(start.Length, new(start.Length, body.Length))] };
    }
}
