using System.Net.Sockets;

namespace Cluster.ObjectStores;

/// <summary>
/// Gives every failure of a connection to the caller as an <see cref="HttpRequestException"/>. The framework lets a bare
/// <see cref="SocketException"/> through if the server resets a connection just after accepting it. The request may have been sent, as far
/// as the caller is told, since another transport can throw the same later.
/// </summary>
internal sealed class SocketErrorHandler(HttpMessageHandler transport) : DelegatingHandler(transport)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException broken)
        {
            throw new HttpRequestException("the connection was closed before a reply", broken);
        }
    }
}
