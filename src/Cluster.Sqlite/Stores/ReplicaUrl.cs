using System.Text.RegularExpressions;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>Parses Litestream's replica URLs. Errors never quote the whole URL, which may hold a secret.</summary>
internal static partial class ReplicaUrl
{
    [GeneratedRegex(@"^\s*((?<scheme>[A-Za-z][A-Za-z0-9+]*)://(?<host>[^/?]*)|(?<scheme>(?i:file)):(?=/))"
        + @"(?<path>[^?]*)\??(?<query>.*)")]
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
            "s3" => Of(S3Url.Parse(host, query), path),
            var scheme => throw Invalid($"{scheme}:// is not supported; use a folder, file:// or s3://BUCKET/PATH?endpoint=URL"),
        };
    }

    public static ObjectStoreException Invalid(string reason) => new(ObjectStoreProblem.Invalid, "open", "replica", reason);

    private static ReplicaOptions Of(S3Url url, string path) => new()
    {
        Bucket = url.Bucket,
        Path = path.Trim('/'),
        Endpoint = url.Endpoint,
        Region = url.Region,
        ForcePathStyle = url.ForcePathStyle,
        SkipVerify = url.SkipVerify,
        PartBytes = url.PartBytes,
    };
}
