using System.Net;
using System.Net.Http.Headers;
using System.Text;

namespace Cluster.Node.Verbs.Administration;

/// <summary>Adds the credentials of the environment to a request. If the node refuses them all, the first refusal is the reply.</summary>
internal sealed class CredentialsHandler(HttpMessageHandler inner, Func<string, string?> variable) : DelegatingHandler(inner)
{
    private bool _wasChallenged;

    /// <summary>Gives the secret for a server if the environment has no credentials, or null.</summary>
    public Func<Uri, string?> SecretFor { get; init; } = static _ => null;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage? refusal = null;
        var url = request.RequestUri;
        string?[] pairs = Pairs(url!);
        // Credentials cross a network in plain text only if the port asks for them. It may need none, or refuse plain HTTP.
        if (!_wasChallenged && pairs is not [null] && url is { Scheme: "http", IsLoopback: false })
        {
            request.Headers.ExpectContinue = request.Content is not null;
            var anonymous = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (anonymous.StatusCode != HttpStatusCode.Unauthorized) return anonymous;
            anonymous.Dispose();
            _wasChallenged = true;
        }

        foreach (string? pair in pairs)
        {
            request.RequestUri = url; // Credentials never follow a redirect.
            // Basic carries any characters. A bearer token does not.
            request.Headers.Authorization =
                pair is null ? null : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(pair)));
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (response.StatusCode is not (HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden))
            {
                refusal?.Dispose();
                return response;
            }

            if (refusal is null) refusal = response;
            else response.Dispose();
        }

        return refusal!;
    }

    private string?[] Pairs(Uri url)
    {
        if (variable(AdminClient.SecretVariable) is { Length: > 0 } secret) return [":" + secret.Trim()];
        string? password = AdminClient.PasswordIn(variable(AdminClient.PasswordVariable));
        if (string.IsNullOrEmpty(password)) return [SecretFor(url) is { } own ? ":" + own : null];
        // A user without HTTP rights can still use a port that needs no credentials.
        return [$"{variable(AdminClient.UserVariable)}:{password}", null];
    }
}
