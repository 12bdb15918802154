using System.Net.Http.Headers;
using System.Text;
using Cluster.Actors.Peers.Security;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>
/// Who may ask over HTTP: where it listens on more than loopback, whoever shows the shared secret, as a bearer token or as a password. Only the two answers about health are for
/// everybody: they say nothing, and who asks for them (balancers, kubelets) has no secret.
/// </summary>
internal sealed class HttpGuard(SharedSecrets secrets, bool isExposed, BrowserGuard browsers)
{
    public bool Admits(HttpRequest request) =>
        !isExposed || !secrets.AreNeeded || request.Path.StartsWithSegments("/health", StringComparison.Ordinal) || HasSecret(request.Headers.Authorization.ToString());

    /// <summary>Why a request that may be a foreign page's is refused, with or without the secret; null if it is not.</summary>
    public string? Forbids(HttpRequest request) =>
        browsers.Refusal(request, secrets.AreNeeded && HasSecret(request.Headers.Authorization.ToString()));

    public static void Refuse(HttpResponse response) => response.Headers.WWWAuthenticate = new[] { "Bearer", "Basic realm=\"cluster\"" };

    /// <summary>
    /// What nodes show each other: made out of the secret, which itself would be readable on the way. Whoever reads this on the way can ask over HTTP, and cannot act as a node.
    /// </summary>
    public static AuthenticationHeaderValue? TokenOf(SharedSecrets secrets) =>
        secrets.AreNeeded ? new AuthenticationHeaderValue("Bearer", Convert.ToHexString(secrets.Prove("http"u8))) : null;

    private bool HasSecret(string authorization)
    {
        // Not by the header's grammar: a secret may hold commas and quotes.
        if (authorization.Split(' ', 2, StringSplitOptions.TrimEntries) is not [var scheme, { Length: > 0 } shown]) return false;
        if (scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase)) return secrets.Contain(Encoding.UTF8.GetBytes(shown)) || IsToken(shown);
        if (!scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)) return false;
        var bytes = new byte[shown.Length];
        if (!Convert.TryFromBase64String(shown, bytes, out int length)) return false;
        int colon = bytes.AsSpan(0, length).IndexOf((byte)':');
        return colon >= 0 && secrets.Contain(bytes.AsSpan(colon + 1, length - colon - 1));
    }

    private bool IsToken(string shown)
    {
        var proof = new byte[SharedSecrets.ProofBytes];
        return shown.Length == 2 * proof.Length && Convert.FromHexString(shown, proof, out _, out _) == System.Buffers.OperationStatus.Done && secrets.Verify("http"u8, proof) is not null;
    }
}
