using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>Parses Litestream's replica URLs. Errors never quote the whole URL, which may hold a secret.</summary>
internal static partial class ReplicaUrl
{
    [GeneratedRegex(@"^\s*(?<scheme>[A-Za-z][A-Za-z0-9+]*)://(?<host>[^/?]*)(?<path>[^?]*)\??(?<query>.*)")]
    public static partial Regex Pattern();

    [GeneratedRegex(@"^\s*([a-z][a-z0-9]*:/?|(s3|file);?//)", RegexOptions.IgnoreCase)]
    public static partial Regex MistypedScheme();

    public static ReplicaOptions Parse(string url)
    {
        var parts = Pattern().Match(url.Trim()).Groups;
        var (host, path, query) = (parts["host"].Value, Uri.UnescapeDataString(parts["path"].Value), parts["query"].Value);
        return parts["scheme"].Value.ToLowerInvariant() switch
        {
            "file" when query.Length > 0 => throw Invalid("a file:// URL takes no parameters; write a question mark in a name as %3F"),
            "file" => new ReplicaOptions { Path = host == "localhost" ? path : Uri.UnescapeDataString(host) + path },
            "s3" => query.Split('&', StringSplitOptions.RemoveEmptyEntries).Aggregate(ParseHost(host) with { Path = path.Trim('/') }, Add),
            var scheme => throw Invalid($"{scheme}:// is not supported; use a folder, file:// or s3://BUCKET/PATH?endpoint=URL"),
        };
    }

    public static Uri ParseEndpoint(string text)
    {
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? text : $"https://{text}", UriKind.Absolute, out var uri)
            || uri.Scheme is not ("http" or "https") || uri.UserInfo.Length > 0)
            throw Invalid("the endpoint must be HOST[:PORT] or an http:// or https:// URL, without credentials");
        return hasScheme || !IsLocal(uri) ? uri : new Uri($"http://{text}");
    }

    public static ObjectStoreException Invalid(string reason) => new(ObjectStoreProblem.Invalid, "open", "replica", reason);

    private static bool IsLocal(Uri uri) => uri.IsLoopback || uri.Host.EndsWith(".local", StringComparison.Ordinal)
        || (IPAddress.TryParse(uri.Host, out var address)
            && address.GetAddressBytes() is [10, _, _, _] or [172, >= 16 and < 32, _, _] or [192, 168, _, _]);

    private static ReplicaOptions ParseHost(string host)
    {
        if (ProviderHost().Match(host) is { Success: true, Groups: var parts })
            return new ReplicaOptions { Bucket = parts["bucket"].Value, Endpoint = parts["server"].Value, Region = parts["region"].Value };
        return host.Length > 0 && !host.AsSpan().ContainsAny(':', '@')
            ? new ReplicaOptions { Bucket = host }
            : throw Invalid("expected s3://BUCKET/PATH; give a server as ?endpoint=URL, and credentials in the environment");
    }

    private static ReplicaOptions Add(ReplicaOptions options, string parameter)
    {
        var pair = parameter.Split('=', 2);
        var (name, value) = (pair[0], pair.Length == 2 ? Uri.UnescapeDataString(pair[1]).Trim() : "");
        return name.Replace("-", "", StringComparison.Ordinal).ToLowerInvariant() switch
        {
            "endpoint" => options with { Endpoint = value },
            "region" => options with { Region = value },
            "forcepathstyle" or "pathstyle" => options with { ForcePathStyle = ParseSwitch(name, value) },
            "skipverify" => options with { SkipVerify = ParseSwitch(name, value) },
            "partsize" => long.TryParse(value, CultureInfo.InvariantCulture, out var bytes)
                ? options with { PartBytes = bytes }
                : throw Invalid($"{name} must be a number of bytes, not '{value}'"),

            // Uploads are always signed, carry Content-MD5 and send one part at a time.
            "signpayload" or "requirecontentmd5" or "concurrency" => options,
            ['s', 's', 'e', ..] => throw Invalid($"{name} is not supported; use the bucket's default encryption, or age"),
            _ => throw Invalid($"unknown URL parameter '{name}'; expected endpoint, region, forcePathStyle, skipVerify or partSize"),
        };
    }

    private static bool ParseSwitch(string name, string value) => value.ToLowerInvariant() switch
    {
        "true" or "t" or "1" or "yes" or "on" => true,
        "false" or "f" or "0" or "no" or "off" => false,
        _ => throw Invalid($"{name} must be true or false, not '{value}'"),
    };

    [GeneratedRegex(@"^(?<bucket>[^:@]+)\.(?<server>localhost:\d+|s3\.(?<region>[^.]+)\.(backblazeb2\.com|scw\.cloud|amazonaws\.com)"
        + @"|(?<region>[^.]+)\.(digitaloceanspaces|linodeobjects)\.com)$")]
    private static partial Regex ProviderHost();
}
