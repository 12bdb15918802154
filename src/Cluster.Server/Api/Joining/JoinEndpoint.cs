using System.Security.Cryptography;
using System.Text.Json;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Access;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Joining;

/// <summary>
/// Makes tokens, and trades one for the cluster's secrets (M47). Neither changes anything, so both can be repeated, at any node and
/// without a quorum.
/// </summary>
/// <param name="loaded">Null for a port that has no node behind it.</param>
internal sealed class JoinEndpoint(NodeHandle self, NodeSettings? loaded, AuditLog audit)
{
    public const string TokenPath = "/api/join/token", AuthorityPath = "/api/join/authority", Path = "/api/join";

    public static readonly TimeSpan LifetimeDefault = TimeSpan.FromHours(1), LifetimeMax = TimeSpan.FromDays(365);

    private const int AddressesMax = 5, RequestBytesMax = 4096;

    private NodeSettings Settings => loaded is { Stored.AreKept: true, InForce.Settings.Authority: not null } settings
        && settings.InForce.Settings is { Secret.AreNeeded: true, EnableSsl: true }
            ? settings
            : throw new RequestRefusedException(Status404NotFound, self.Backend is null
                ? self.Loading
                : "this node takes no tokens: it needs --listen or secrets-dir, or else stored settings, a secret and tls.authority");

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Post, TokenPath, ConsoleRequest.Replying(CreateTokenAsync), Right.Admin),
        new(HttpRoute.Get, AuthorityPath, Replying(ShowAuthorityAsync), Right.Public),
        new(HttpRoute.Post, Path, Replying(AdmitAsync), Right.Public),
    ];

    private static RequestDelegate Replying(Func<HttpContext, Task<object>> handle) => async context =>
    {
        try
        {
            await context.ReplyJsonAsync(await handle(context).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (RequestRefusedException e)
        {
            await context.FailAsync(e.Status, e.Message).ConfigureAwait(false);
        }
    };

    private static async Task<JoinToken?> ReadTokenAsync(HttpContext context)
    {
        var body = new byte[RequestBytesMax];
        int length = await context.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false).ConfigureAwait(false);
        try
        {
            return JoinToken.Parse(ApiJson.Read<JoinRequest>(body[..length]).Token);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The file of the certificates may hold the key as well, so they are written anew.</summary>
    private NodeAuthority Authority()
    {
        try
        {
            var read = CertificateIssuer.Read(Settings.InForce.Settings.Authority!);
            return new(read.Roots().ExportCertificatePems() + "\n", read.Key);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new RequestRefusedException(Status503ServiceUnavailable, $"{AuthorityFiles.CertificatesKey}: {e.Message}");
        }
    }

    private Task<object> ShowAuthorityAsync(HttpContext context) =>
        Task.FromResult<object>(new AuthorityDocument(Authority().Certificates));

    private Task<TokenDocument> CreateTokenAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        long seconds = request.Context.Query("seconds") is null ? (long)LifetimeDefault.TotalSeconds : request.Number("seconds");
        if (seconds < 1 || seconds > LifetimeMax.TotalSeconds) throw ConsoleRequest.Invalid("a token lasts from a second to 365 days");
        var nodes = self.Topology.Current.Nodes.Where(node => node.Http.Length > 0)
            .OrderBy(node => (node.Id != self.NodeId, node.Status != NodeStatus.Up, node.IsReader));
        string[] addresses = [.. nodes.Take(AddressesMax).Select(node => node.Http)];
        var secret = Settings.InForce.Settings.Secret;
        if (addresses is []) throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);
        var token = JoinToken.Create(secret, Authority().Pin, DateTimeOffset.UtcNow.AddSeconds(seconds), addresses);
        return Task.FromResult(new TokenDocument(token.Text, token.ExpiresAt));
    }

    private async Task<object> AdmitAsync(HttpContext context)
    {
        var (settings, topology) = (Settings, self.Topology.Current);
        var loaded = settings.InForce;
        if (!context.Request.IsHttps) throw new RequestRefusedException(Status403Forbidden, "a node joins only over https://");
        var token = await ReadTokenAsync(context).ConfigureAwait(false);
        string? refusal = token is null || !token.IsProvenBy(loaded.Settings.Secret)
            ? "the token was not made with this cluster's present secret"
            : token.ExpiresAt < DateTimeOffset.UtcNow ? $"the token has expired at {token.ExpiresAt:u}" : null;
        audit.Request("(token)", Credentials.AddressOf(context), "join", refusal is null ? Status200OK : Status403Forbidden);
        if (refusal is not null) throw new RequestRefusedException(Status403Forbidden, refusal);
        if (topology.Nodes.IsEmpty) throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);
        string own = topology.Find(self.NodeId)?.Remote ?? "";
        return new JoinDocument(
            loaded.Settings.Name,
            [.. topology.Nodes.Select(node => node.Remote).Prepend(own).Where(IsSeed).Distinct()],
            loaded.Settings.Secret.Text,
            settings.Stored.Values.ToDictionary(),
            settings.ArchiveCredentials,
            Authority().Key);
    }

    private static bool IsSeed(string remote) => remote.StartsWith("akka.ssl.tcp://", StringComparison.Ordinal);
}
