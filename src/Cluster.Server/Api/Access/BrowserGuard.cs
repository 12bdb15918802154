using System.Net;
using Cluster.Server.Control.Health;
using Cluster.Server.Settings;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Access;

/// <summary>
/// Keeps foreign web pages from using an operator's browser against the node, by cross-site requests or by DNS rebinding.
/// Other programs may use any host name: they could send an allowed one anyway, and proxies pass on names that the node cannot know.
/// </summary>
internal sealed class BrowserGuard(ClusterSettings settings)
{
    private const string Advice = "if that name is yours, add it to cluster.http.allowed-hosts\n";

    private readonly HashSet<string> _allowed = new(settings.HttpAllowedHosts, StringComparer.OrdinalIgnoreCase);

    private readonly HashSet<string> _own = new(StringComparer.OrdinalIgnoreCase)
    {
        "localhost", settings.Http.Host, settings.Resp.Host, settings.RespAnnounced.Host, settings.Remoting.Host,
    };

    /// <summary>Why the request is refused; null if it is not.</summary>
    /// <param name="needsCredentials">Browsers send them only to the name for which they were entered, never to a rebound one.</param>
    public string? Refusal(HttpRequest request, bool needsCredentials)
    {
        if (IsCrossOrigin(request)) return "the request comes from a page of another origin; " + Advice;
        if (needsCredentials || !MayBeRebound(request.Headers) || IsKnown(request.Host.Host.TrimEnd('.'))) return null;
        return "the Host header does not name this node; " + Advice;
    }

    private bool IsCrossOrigin(HttpRequest request)
    {
        var headers = request.Headers;
        string? site = headers["Sec-Fetch-Site"];
        if (site is "same-origin" or "none") return false;
        if (headers.Origin.Count == 0)
        {
            bool isLink = HttpMethods.IsGet(request.Method) && headers["Sec-Fetch-Dest"] == "document";
            return site is not null && !isLink;
        }

        if (!Uri.TryCreate(headers.Origin.ToString(), UriKind.Absolute, out var origin)) return true;
        if (_allowed.Contains(origin.IdnHost)) return false;

        // A foreign page cannot set X-Forwarded-Host: that needs a preflight request, which the node never grants.
        return site is not null || !(Names(request.Host, origin) || Names(new HostString(headers["X-Forwarded-Host"].ToString()), origin));
    }

    /// <summary>Proxies often drop the port.</summary>
    private static bool Names(HostString host, Uri origin) =>
        host.HasValue && host.Host.Equals(origin.Host, StringComparison.OrdinalIgnoreCase) && (host.Port ?? origin.Port) == origin.Port;

    /// <summary>
    /// Whether it comes from a browser over plain HTTP. A script may change User-Agent, but it cannot remove Accept-Language.
    /// Browsers send Sec-Fetch-Mode only to localhost and over TLS, where the certificate of a proxy has proven the name.
    /// </summary>
    private static bool MayBeRebound(IHeaderDictionary headers)
    {
        if (headers.ContainsKey("Sec-Fetch-Mode")) return false;
        string agent = headers.UserAgent.ToString();
        return headers.ContainsKey("Accept-Language") || headers.ContainsKey("Origin")
            || (agent.StartsWith("Mozilla/", StringComparison.Ordinal) && !agent.Contains("PowerShell", StringComparison.Ordinal));
    }

    private bool IsKnown(string host) => IPAddress.TryParse(host, out _) || _own.Contains(host) || _allowed.Contains(host)
        || host.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase);
}
