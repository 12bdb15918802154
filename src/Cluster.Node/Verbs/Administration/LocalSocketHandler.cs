namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// Turns https:// into http:// for a node on this machine, because the transport would otherwise add TLS to that node's socket. If the
/// node has no socket, the connection gets TLS whatever the scheme.
/// </summary>
internal sealed class LocalSocketHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var url = request.RequestUri!;
        if (LocalAccess.At(url.IdnHost, url.Port) is not null)
            request.RequestUri = new UriBuilder(url) { Scheme = Uri.UriSchemeHttp, Port = url.Port }.Uri;
        return base.SendAsync(request, cancellationToken);
    }
}
