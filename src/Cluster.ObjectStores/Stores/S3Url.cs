using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace Cluster.ObjectStores.Stores;

/// <summary>The host and parameters of an s3:// URL, for archives and SQLite replicas. Errors never quote the whole URL.</summary>
internal sealed partial record S3Url
{
    public const long PartBytesMin = 5 << 20;
    private const long PartBytesMax = 1 << 30;

    public required string Bucket { get; init; }
    public string? Endpoint { get; init; }
    public string? Region { get; init; }
    public bool? ForcePathStyle { get; init; }
    public bool SkipVerify { get; init; }
    public long? PartBytes { get; init; }
    public string? StorageClass { get; init; }

    public static S3Url Parse(string host, string query) =>
        query.Split('&', StringSplitOptions.RemoveEmptyEntries).Aggregate(ParseHost(host), Add);

    public static bool IsArn(string bucket) => bucket.StartsWith("arn:", StringComparison.Ordinal);

    /// <summary>An object of such a class cannot be read until it has been thawed.</summary>
    public static bool IsOffline(string? storageClass) => storageClass?.ToUpperInvariant() is "GLACIER" or "DEEP_ARCHIVE";

    public S3Options ToOptions()
    {
        if (IsOffline(StorageClass))
            throw Invalid($"objects of the storage class {StorageClass} cannot be read back; use GLACIER_IR or STANDARD_IA");
        if (StorageClass?.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-') == false)
            throw Invalid("the storage class must be a name such as STANDARD_IA");
        if (PartBytes is < PartBytesMin or > PartBytesMax)
            throw Invalid("the part size must be between 5 MiB and 1 GiB");
        var defaults = new S3Options { Bucket = Bucket };
        return defaults with
        {
            Endpoint = Endpoint is null ? null : ParseEndpoint(Endpoint),
            Region = IsArn(Bucket) ? RegionOfArn() : Region is "" ? null : Region,
            PathStyle = ForcePathStyle ?? defaults.PathStyle,
            PartBytes = PartBytes ?? defaults.PartBytes,
            StorageClass = StorageClass is "" ? null : StorageClass?.ToUpperInvariant(),
            Transport = SkipVerify ? AcceptingAnyCertificate : defaults.Transport,
        };
    }

    private string RegionOfArn() => AccessPoint().Match(Bucket) is { Success: true } arn
        ? arn.Groups["region"].Value
        : throw Invalid("expected the ARN of an access point in one region, arn:aws:s3:REGION:ACCOUNT:accesspoint/NAME");

    private static HttpClientHandler AcceptingAnyCertificate() => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        ServerCertificateCustomValidationCallback = HttpClientHandler.DangerousAcceptAnyServerCertificateValidator,
    };

    public static Uri ParseEndpoint(string text)
    {
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? text : $"https://{text}", UriKind.Absolute, out var uri)
            || uri.Scheme is not ("http" or "https") || uri.UserInfo.Length > 0)
            throw Invalid("the endpoint must be HOST[:PORT] or an http:// or https:// URL, without credentials");
        return hasScheme || !IsLocal(uri) ? uri : new Uri($"http://{text}");
    }

    private static ObjectStoreException Invalid(string reason) => new(ObjectStoreProblem.Invalid, "open", "bucket", reason);

    private static bool IsLocal(Uri uri) => uri.IsLoopback || uri.Host.EndsWith(".local", StringComparison.Ordinal)
        || (IPAddress.TryParse(uri.Host, out var address)
            && address.GetAddressBytes() is [10, _, _, _] or [172, >= 16 and < 32, _, _] or [192, 168, _, _]);

    private static S3Url ParseHost(string host)
    {
        if (ProviderHost().Match(host) is { Success: true, Groups: var parts })
            return new S3Url { Bucket = parts["bucket"].Value, Endpoint = parts["server"].Value, Region = parts["region"].Value };
        return IsArn(host) || (host.Length > 0 && !host.AsSpan().ContainsAny(':', '@'))
            ? new S3Url { Bucket = host }
            : throw Invalid("expected s3://BUCKET/PATH; give a server as ?endpoint=URL, and credentials in the environment");
    }

    private static S3Url Add(S3Url options, string parameter)
    {
        var pair = parameter.Split('=', 2);
        var (name, value) = (pair[0], pair.Length == 2 ? Uri.UnescapeDataString(pair[1]).Trim() : "");
        return name.Replace("-", "", StringComparison.Ordinal).ToLowerInvariant() switch
        {
            "endpoint" => options with { Endpoint = value },
            "region" => options with { Region = value },
            "forcepathstyle" or "pathstyle" => options with { ForcePathStyle = ParseSwitch(name, value) },
            "skipverify" => options with { SkipVerify = ParseSwitch(name, value) },
            "storageclass" => options with { StorageClass = value },
            "partsize" => long.TryParse(value, CultureInfo.InvariantCulture, out var bytes)
                ? options with { PartBytes = bytes }
                : throw Invalid($"{name} must be a number of bytes, not '{value}'"),

            // Uploads are always signed, carry Content-MD5 and send one part at a time.
            "signpayload" or "requirecontentmd5" or "concurrency" => options,
            ['s', 's', 'e', ..] => throw Invalid($"{name} is not supported; use the bucket's default encryption, or age"),
            _ => throw Invalid(
                $"unknown URL parameter '{name}'; expected endpoint, region, forcePathStyle, skipVerify, storageClass or partSize"),
        };
    }

    private static bool ParseSwitch(string name, string value) => value.ToLowerInvariant() switch
    {
        "true" or "t" or "1" or "yes" or "on" => true,
        "false" or "f" or "0" or "no" or "off" => false,
        _ => throw Invalid($"{name} must be true or false, not '{value}'"),
    };

    [GeneratedRegex(@"^arn:aws[a-z-]*:s3:(?<region>[a-z0-9-]+):\d{12}:accesspoint[/:][a-z0-9-]+$")]
    private static partial Regex AccessPoint();

    [GeneratedRegex(@"^(?<bucket>[^:@]+)\.(?<server>localhost:\d+|s3\.(?<region>[^.]+)\.(backblazeb2\.com|scw\.cloud|amazonaws\.com)"
        + @"|(?<region>[^.]+)\.(digitaloceanspaces|linodeobjects)\.com)$")]
    private static partial Regex ProviderHost();
}
