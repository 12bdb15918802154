using Cluster.Node.CommandLine;
using Cluster.Node.Configuration;

namespace Cluster.Node.PageLogs;

/// <summary>How the command line names a database or bucket of a cluster: cluster://HOST:PORT/NAME, or its HTTP URL.</summary>
internal static class ClusterUrl
{
    /// <summary>A client with the operator's secret, whose base address is the route, the name and a slash.</summary>
    /// <exception cref="SettingsException">The URL is malformed.</exception>
    public static HttpClient Open(string url, string route, TimeSpan timeout)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri)
            || uri is not { Scheme: "cluster" or "http" or "https", Port: > 0, UserInfo: "", Query: "", Fragment: "" }
            || NameIn(uri.AbsolutePath, route) is var name && !PageLogName.IsValid(name))
        {
            throw new SettingsException(
                $"expected cluster://HOST:PORT/NAME, with the HTTP port of a node and a name of {PageLogName.Rule}");
        }

        var client = OperatorHttp.NewClient(timeout, followsRedirects: false);
        client.BaseAddress = new Uri($"{(uri.Scheme == "https" ? "https" : "http")}://{uri.Authority}{route}/{name}/");
        return client;
    }

    private static string NameIn(string path, string route) =>
        (path.StartsWith(route + "/", StringComparison.Ordinal) ? path[route.Length..] : path).Trim('/');
}
