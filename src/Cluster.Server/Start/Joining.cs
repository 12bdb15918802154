using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text.Json;
using Cluster.Actors.Remoting;
using Cluster.ObjectStores;
using Cluster.Server.Api.Joining;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using ClusterConnections;

namespace Cluster.Server.Start;

/// <summary>
/// Trades a token for the cluster's secrets (M47). The first request sends nothing and trusts nobody: it fetches the authority, which
/// must match the token's pin. Only a server with a certificate of that authority then gets the token.
/// </summary>
internal static class Joining
{
    private const int ReplyBytesMax = 1 << 20;
    private const string NewToken = "Run `cluster token` on a node of the cluster for a new one";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <exception cref="NodeRefusedException">No node of the token has admitted this one.</exception>
    public static async Task JoinAsync(StartFolder folder, JoinToken token, Dictionary<string, string> identity, StartChecks checks)
    {
        if (token.ExpiresAt < DateTimeOffset.UtcNow)
            throw new NodeRefusedException($"the token has expired at {token.ExpiresAt:u}, by this machine's clock. {NewToken}");
        var (authority, admission) = await AskAnyAsync(token).ConfigureAwait(false);
        var member = new Dictionary<string, string>(identity)
        {
            ["cluster.name"] = admission.Name,
            ["cluster.bootstrap-expect"] = "0",
            ["akka.cluster.seed-nodes"] = Definition.ListOf(admission.Seeds),
        };
        var credentials = admission.Credentials.Where(setting => SettingScopes.ArchiveCredentials.Contains(setting.Key));
        var whole = new NodeAuthority(authority.Certificates, admission.AuthorityKey);
        checks.Try(whole, "the cluster's authority", isNew: false);
        folder.WriteFirst(admission.Settings.Where(setting => SettingScopes.Stored.Contains(setting.Key)));
        folder.WriteMember(admission.Secret, whole, member.Concat(credentials), hasJoined: true);
    }

    private static async Task<(NodeAuthority, JoinDocument)> AskAnyAsync(JoinToken token)
    {
        List<string> failures = [];
        foreach (string address in token.Addresses)
        {
            try
            {
                var node = UrlOf(address);
                var authority = await FetchAuthorityAsync(node, token).ConfigureAwait(false);
                var tls = new SslClientAuthenticationOptions { CertificateChainPolicy = RemotingTls.PolicyOf(authority.Roots()) };
                var request = JsonContent.Create(new JoinRequest(token.Text), options: ApiJson.Compact);
                return (authority, await AskAsync<JoinDocument>(new(node, JoinEndpoint.Path), request, tls).ConfigureAwait(false));
            }
            catch (Exception e) when (e is HttpRequestException or JsonException or CryptographicException or UriFormatException)
            {
                failures.Add($"{address}: {e.GetBaseException().Message.TrimEnd('.')}");
            }
            catch (OperationCanceledException)
            {
                failures.Add($"{address}: no answer within {Patience.TotalSeconds} s");
            }
        }

        throw new NodeRefusedException($"no node of the token has admitted this one ({string.Join("; ", failures)}). {NewToken}");
    }

    private static Uri UrlOf(string text) => HostAndPort.TryParse(text, out var address) && address.Host.Length > 0
        ? new UriBuilder(Uri.UriSchemeHttps, address.Host, address.Port).Uri
        : throw new UriFormatException("it is no address");

    private static async Task<NodeAuthority> FetchAuthorityAsync(Uri node, JoinToken token)
    {
#pragma warning disable CA5359 // The pin authenticates the reply, and the request is empty.
        var anyServer = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, _, _, _) => true };
#pragma warning restore CA5359
        var shown = await AskAsync<AuthorityDocument>(new(node, JoinEndpoint.AuthorityPath), null, anyServer).ConfigureAwait(false);
        var authority = new NodeAuthority(shown.Certificates, key: null);
        return token.Pin.SequenceEqual(authority.Pin)
            ? new(authority.Roots().ExportCertificatePems() + "\n", key: null)
            : throw new HttpRequestException(
                "it belongs to another cluster than the token, so nothing was sent to it. A rotation of the authority also ends tokens");
    }

    private static async Task<T> AskAsync<T>(Uri url, HttpContent? body, SslClientAuthenticationOptions tls)
    {
        var transport = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, SslOptions = tls };
        using var client = new HttpClient(new SocketErrorHandler(transport)) { Timeout = Patience };
        client.MaxResponseContentBufferSize = ReplyBytesMax;
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url) { Content = body };
        using var response = await client.SendAsync(request).ConfigureAwait(false);
        byte[] reply = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
        if (response.StatusCode != HttpStatusCode.OK) throw new HttpRequestException(ApiError.TextOf(reply));
        return ApiJson.Read<T>(reply);
    }
}
