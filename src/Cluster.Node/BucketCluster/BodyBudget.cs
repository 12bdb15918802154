using Cluster.Actors.PageLogs;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.BucketCluster;

/// <summary>Bounds the memory of the request bodies that wait for a bucket.</summary>
internal sealed class BodyBudget
{
    private const long BytesMax = 256 << 20;

    private long _bytes;

    /// <summary>The body counts until the request has ended.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(HttpContext context)
    {
        var body = new MemoryStream();
        context.Response.OnCompleted(() => Task.FromResult(Interlocked.Add(ref _bytes, -body.Length)));
        while (true)
        {
            var read = await context.Request.BodyReader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            foreach (var segment in read.Buffer) body.Write(segment.Span);
            long total = Interlocked.Add(ref _bytes, read.Buffer.Length);
            context.Request.BodyReader.AdvanceTo(read.Buffer.End);
            if (total > BytesMax) throw new PageLogException(PageLogProblem.Unavailable, "256 MiB of bucket requests are already waiting");
            if (read.IsCompleted) return body.GetBuffer().AsMemory(0, (int)body.Length);
        }
    }
}
