using System.Net.Http.Headers;
using System.Text;
using Cluster.Actors.Peers.Security;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>
/// Authenticates HTTP requests. Beyond loopback the shared secret is required, as a bearer token or password. The two health routes are
/// open: they reveal nothing, and load balancers and kubelets have no secret.
/// </summary>
internal sealed class HttpGuard(SharedSecrets secrets, bool isExposed, BrowserGuard browsers)
{
    public bool Admits(HttpRequest request) =>
        !isExposed || !secrets.AreNeeded || request.Path.StartsWithSegments("/health", StringComparison.Ordinal)
            || HasSecret(request.Headers.Authorization.ToString());

    /// <summary>Why a possible cross-site request is rejected, with or without the secret; null if it is allowed.</summary>
    public string? Forbids(HttpRequest request) =>
        browsers.Refusal(request, secrets.AreNeeded && HasSecret(request.Headers.Authorization.ToString()));

    public static void Refuse(HttpResponse response) => response.Headers.WWWAuthenticate = new[] { "Bearer", "Basic realm=\"cluster\"" };

    /// <summary>
    /// The token used between nodes, derived from the secret so that the secret is never sent. An eavesdropper could use it for HTTP, but
    /// not to act as a node.
    /// </summary>
    public static AuthenticationHeaderValue? TokenOf(SharedSecrets secrets) =>
        secrets.AreNeeded ? new AuthenticationHeaderValue("Bearer", Convert.ToHexString(secrets.Prove("http"u8))) : null;

    private bool HasSecret(string authorization)
    {
        // Split by hand: a secret may contain commas and quotes, which the header's grammar forbids.
        if (authorization.Split(' ', 2, StringSplitOptions.TrimEntries) is not [var scheme, { Length: > 0 } shown]) return false;
        if (scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase))
            return secrets.Contain(Encoding.UTF8.GetBytes(shown)) || IsToken(shown);
        if (!scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)) return false;
        var bytes = new byte[shown.Length];
        if (!Convert.TryFromBase64String(shown, bytes, out int length)) return false;
        int colon = bytes.AsSpan(0, length).IndexOf((byte)':');
        return colon >= 0 && secrets.Contain(bytes.AsSpan(colon + 1, length - colon - 1));
    }

    private bool IsToken(string shown)
    {
        var proof = new byte[SharedSecrets.ProofBytes];
        return shown.Length == 2 * proof.Length && Convert.FromHexString(shown, proof, out _, out _) == System.Buffers.OperationStatus.Done
            && secrets.Verify("http"u8, proof) is not null;
    }
}
