using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Node.BucketCluster;
using Cluster.Node.Http;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.SqliteCluster;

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
    /// <exception cref="SqlCallException">The call has no reply.</exception>
    public static async Task<SqlReply> SendAsync(
        HttpClient client, string url, SqlCall call, long generation, Func<bool> isOver, MemoryLease memory, CancellationToken aborted)
    {
        // With content, the client never repeats a request by itself.
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new ReadOnlyMemoryContent(call.Body) };
        request.Headers.Add(CallHeader, $"{call.Id},{generation},{Uri.EscapeDataString(call.User.Name)},{call.User.MayWrite}");
        using var deposed = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        try
        {
            var sending = client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, deposed.Token);
            while (!sending.IsCompleted)
            {
                // A writer that has handed over gets one more interval for its last replies.
                bool wasOver = isOver();
                await ((Task)sending).WaitAsync(LeasePoll, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (wasOver && !sending.IsCompleted) await deposed.CancelAsync().ConfigureAwait(false);
            }

            using var reply = await sending.ConfigureAwait(false);
            byte[] body = await ReadAsync(reply.Content, memory, aborted).ConfigureAwait(false);
            if (reply.StatusCode != HttpStatusCode.OK)
                throw new SqlCallException((int)reply.StatusCode, ApiJson.Read<ApiError>(body).Error);
            bool hasTxid = reply.Headers.TryGetValues(TxidHeader, out var txid);
            return new SqlReply(body, hasTxid ? long.Parse(txid!.First(), CultureInfo.InvariantCulture) : null);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or JsonException)
        {
            throw new SqlCallException(BucketPeers.WasNotSent(e) ? SqlCallException.NotWriter : SqlCallException.Unknown, e.Message);
        }
    }

    /// <summary>The call may have committed, so its reply waits for memory and is not refused.</summary>
    private static async Task<byte[]> ReadAsync(HttpContent content, MemoryLease memory, CancellationToken aborted)
    {
        long length = content.Headers.ContentLength ?? 0;
        while (!memory.TryCover(Math.Min(length, MemoryBudget.OfProcess.LeasedBytesMax / 2)))
            await Task.Delay(LeasePoll, aborted).ConfigureAwait(false);
        return await content.ReadAsByteArrayAsync(aborted).ConfigureAwait(false);
    }
}
