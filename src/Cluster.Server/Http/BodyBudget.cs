using Cluster.Platform.Memory;
using Cluster.Shards.PageLogs;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http;

/// <summary>Leases the memory of request bodies, and of what they expand to until they are committed.</summary>
internal sealed class BodyBudget(MemoryBudget budget)
{
    /// <summary>A byte becomes UTF-16, BSON, a page, a batch for the log, a command and a record.</summary>
    private const int BytesPerByte = 10;

    /// <summary>A name or value becomes an object, an entry of its parent, and a BSON element with type and name.</summary>
    private const int BytesPerToken = 80;

    /// <summary>A request that needs no more is never refused, so reads and deletes go on.</summary>
    private const int SmallBytes = 32 << 10;

    /// <summary>Punctuation inside strings counts too, which errs on the safe side.</summary>
    public static long ExpansionOf(ReadOnlySpan<byte> json) =>
        (long)json.Length * BytesPerByte + (long)json.CountAny(",:[{"u8) * BytesPerToken;

    /// <summary>The body counts until the request has ended.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(HttpContext context)
    {
        var body = new MemoryStream();
        var lease = new MemoryLease(budget);
        context.Response.RegisterForDispose(lease);
        for (bool isComplete = false; !isComplete;)
        {
            var read = await context.Request.BodyReader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            try
            {
                // The stream doubles, and has both arrays for a moment.
                long length = body.Length + read.Buffer.Length;
                Cover(lease, 3 * length, inTheEnd: (context.Request.ContentLength ?? length) * BytesPerByte);
                foreach (var segment in read.Buffer) body.Write(segment.Span);
                isComplete = read.IsCompleted;
            }
            finally
            {
                context.Request.BodyReader.AdvanceTo(read.Buffer.End);
            }
        }

        var json = body.GetBuffer().AsMemory(0, (int)body.Length);
        Cover(lease, ExpansionOf(json.Span));
        return json;
    }

    private void Cover(MemoryLease lease, long bytes, long inTheEnd = 0)
    {
        var (needed, most) = (Math.Max(bytes, inTheEnd), budget.LeasedBytesMax);
        if (needed <= most && (bytes <= SmallBytes || lease.TryGrowTo(bytes))) return;
        lease.Dispose();
        if (needed <= most)
            throw new PageLogException(PageLogProblem.Unavailable, "the node has no memory for the request right now; repeat it");
        throw new BadHttpRequestException(
            $"the request needs {needed >> 20} MiB of memory, and the node has {most >> 20} MiB for requests; send less at once",
            StatusCodes.Status413PayloadTooLarge);
    }
}
