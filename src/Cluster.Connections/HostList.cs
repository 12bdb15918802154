using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace ClusterConnections;

/// <summary>The nodes of a cluster, as users name them: in the key Hosts of a connection string, and in CLUSTER_HOSTS.</summary>
internal static partial class HostList
{
    private const int RedisPort = 7379, HttpPort = RedisPort + RecommendedConnection.HttpPortDistance;

    /// <param name="invalid">Makes the error from a problem, which follows the name of the place that the text came from.</param>
    public static (DnsEndPoint Redis, Uri Http)[] Parse(string text, bool usesTls, Func<string, Exception> invalid) =>
        [.. Split(text).Select(host => HostOf(host, usesTls, invalid)).Distinct()];

    public static string[] Split(string text) => text.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private static (DnsEndPoint, Uri) HostOf(string text, bool usesTls, Func<string, Exception> invalid)
    {
        var host = HostPattern().Match(text);
        string name = host.Groups["name"].Value;
        int redis = PortOf(host.Groups["redis"]) ?? RedisPort;
        int http = PortOf(host.Groups["http"]) ?? redis + RecommendedConnection.HttpPortDistance;
        if (!host.Success || redis is 0 or > IPEndPoint.MaxPort || http == 0
            || !Uri.TryCreate($"{(usesTls ? "https" : "http")}://{name}:{http}/", UriKind.Absolute, out var url))
        {
            throw invalid("needs Hosts of the form HOST, HOST:REDIS-PORT or HOST:REDIS-PORT:HTTP-PORT, with commas between");
        }

        if (redis == HttpPort && !host.Groups["http"].Success)
            throw invalid($"has the HTTP port {HttpPort} in Hosts. Leave it out, or write HOST:REDIS-PORT:HTTP-PORT");
        return (new(name.Trim('[', ']'), redis), url);
    }

    private static int? PortOf(Group digits) => digits.Success ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture) : null;

    [GeneratedRegex(@"^(?<name>[\w.-]+|\[[0-9A-Fa-f:.]+\])(:(?<redis>[0-9]{1,5})(:(?<http>[0-9]{1,5}))?)?$")]
    private static partial Regex HostPattern();
}
