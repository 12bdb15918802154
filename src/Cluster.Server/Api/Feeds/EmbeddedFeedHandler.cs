using System.IO.Pipelines;
using System.Net;
using Cluster.Server.Api.Slots;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Feeds;

/// <summary>Serves the requests of a feed's client within the process, with all rights. It needs no port.</summary>
internal sealed class EmbeddedFeedHandler(NodeHandle self, PeerClient peers, StallRule stalls, FeedSources sources) : HttpMessageHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var (pipe, context, aborted) = (new Pipe(), new DefaultHttpContext(), new CancellationTokenSource());
        context.Request.Method = request.Method.Method;
        context.Request.QueryString = QueryString.FromUriComponent(request.RequestUri!);
        context.Request.RouteValues["slot"] = Uri.UnescapeDataString(request.RequestUri!.Segments[^1]);
        (context.Response.Body, context.RequestAborted) = (pipe.Writer.AsStream(), aborted.Token);
        context.Features.Set(Caller.Node);
        var content = new Body(pipe.Reader, aborted);
        _ = Task.Run(() => ServeAsync(context, pipe.Writer), CancellationToken.None);
        try
        {
            // The status is final with the first bytes.
            var first = await pipe.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            pipe.Reader.AdvanceTo(first.Buffer.Start);
            return new HttpResponseMessage((HttpStatusCode)context.Response.StatusCode) { Content = content };
        }
        catch
        {
            content.Dispose();
            throw;
        }
    }

    private async Task ServeAsync(HttpContext context, PipeWriter body)
    {
        try
        {
            var feed = new FeedEndpoint(self, peers, stalls, sources, context);
            var slots = new SlotsEndpoint(self, self.Backend!, peers, sources, context);
            await (context.Request.Method switch
            {
                "GET" => feed.ReadAsync(),
                "PUT" => feed.ConfirmAsync(),
                "POST" => slots.CreateAsync(),
                _ => slots.DropAsync(),
            }).ConfigureAwait(false);
            await body.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await body.CompleteAsync(e).ConfigureAwait(false);
        }
    }

    /// <summary>Disposing it ends the request.</summary>
    private sealed class Body(PipeReader reader, CancellationTokenSource aborted) : StreamContent(reader.AsStream())
    {
        protected override void Dispose(bool disposing)
        {
            aborted.Cancel();
            base.Dispose(disposing);
        }
    }
}
