using System.Security.Authentication;

namespace ClusterConnections;

/// <summary>Why a node has not let an HTTP client in.</summary>
internal static class Refusals
{
    /// <summary>As NodeTrust sets it.</summary>
    private const int UntrustedResult = unchecked((int)0x800B0109);

    /// <summary>The client's own check has refused the node's certificate, so nothing was sent.</summary>
    public static bool IsOfCertificate(Exception error) =>
        error.GetBaseException() is AuthenticationException { HResult: UntrustedResult };

    /// <summary>The node has no room for the request or its connection, and has not run it.</summary>
    public static bool IsOfRoom(HttpResponseMessage reply) =>
        (int)reply.StatusCode == 429 && reply.Headers.Contains(HttpErrorCode.Header);

    /// <summary>A node words its advice for curl and the command line.</summary>
    public static string ForDevelopers(HttpResponseMessage reply, string text) => (int)reply.StatusCode switch
    {
        401 => "the user or the password is wrong or missing. Check User and Password",
        403 when reply.Headers.TryGetValues(HttpErrorCode.Header, out var codes) && codes.Contains(HttpErrorCode.TlsRequired) =>
            $"{text.TrimEnd()}, or give a ClusterClient the key Authority",
        _ => text,
    };
}
