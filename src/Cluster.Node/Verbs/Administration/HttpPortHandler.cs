using System.Net;

namespace Cluster.Node.Verbs.Administration;

/// <summary>Takes a request that met a client port to that node's HTTP port. The client port has run nothing of it.</summary>
internal sealed class HttpPortHandler(HttpMessageHandler inner, GivenAccess? given = null) : DelegatingHandler(inner)
{
    private Uri? _httpPort;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var url = request.RequestUri!;
        if (_httpPort is null)
        {
            try
            {
                var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
                if (response.StatusCode != HttpStatusCode.MisdirectedRequest || !await FindAsync().ConfigureAwait(false)) return response;
                response.Dispose();
            }
            catch (HttpRequestException e) when (e.HttpRequestError != HttpRequestError.ConnectionError)
            {
                if (!await FindAsync().ConfigureAwait(false)) throw;
            }
        }

        request.RequestUri = new Uri(_httpPort!, url.PathAndQuery);
        return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);

        async Task<bool> FindAsync()
        {
            _httpPort ??= await NodePorts.OtherAsync(url, wantsClientPort: false, cancellationToken, given).ConfigureAwait(false);
            return _httpPort is not null;
        }
    }
}
