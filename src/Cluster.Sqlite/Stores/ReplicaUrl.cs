using System.Text.RegularExpressions;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Stores;

/// <summary>Parses Litestream's replica URLs. Errors never quote the whole URL, which may hold a secret.</summary>
internal static partial class ReplicaUrl
{
    [GeneratedRegex(@"^\s*([a-z][a-z0-9]*:/?|(s3|file);?//)", RegexOptions.IgnoreCase)]
    public static partial Regex MistypedScheme();

    public static ReplicaOptions Parse(StoreUrl url)
    {
        var (scheme, host, path, query) = url;
        return scheme switch
        {
            "file" when query.Length > 0 => throw Invalid("a file:// URL takes no parameters; write a question mark in a name as %3F"),
            "file" when OperatingSystem.IsWindows() && path is ['/', _, ':', ..] && host is "" or "localhost" =>
                new ReplicaOptions { Path = path[1..] },
            "file" => new ReplicaOptions { Path = host == "localhost" ? path : Uri.UnescapeDataString(host) + path },
            "s3" => Of(S3Url.Parse(host, query), path),
            _ => Of(url.ToLocation()),
        };
    }

    public static ObjectStoreException Invalid(string reason) => new(ObjectStoreProblem.Invalid, "open", "replica", reason);

    private static ReplicaOptions Of(StoreLocation location) => new()
    {
        Scheme = location.Scheme,
        AccountName = location.Account,
        Bucket = location.Bucket,
        Path = location.Prefix,
        Endpoint = location.Endpoint?.AbsoluteUri,
        Parameters = location.Parameters.Count > 0 ? location.Parameters : null,
    };

    private static ReplicaOptions Of(S3Url url, string path) => new()
    {
        Bucket = url.Bucket,
        Path = path.Trim('/'),
        Endpoint = url.Endpoint,
        Region = url.Region,
        ForcePathStyle = url.ForcePathStyle,
        SkipVerify = url.SkipVerify,
        PartBytes = url.PartBytes,
        StorageClass = url.StorageClass,
    };
}
