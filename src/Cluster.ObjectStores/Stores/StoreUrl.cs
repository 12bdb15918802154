using System.Text.RegularExpressions;

namespace Cluster.ObjectStores.Stores;

/// <summary>The parts of a store's URL. <see cref="Uri"/> cannot hold an ARN. Errors quote nothing that may be secret.</summary>
internal sealed partial record StoreUrl(string Scheme, string Host, string Path, string Query)
{
    /// <summary>Null if the text is no URL.</summary>
    public static StoreUrl? TryParse(string text) => Pattern().Match(text.Trim()) is { Success: true, Groups: var parts }
        ? new(parts["scheme"].Value.ToLowerInvariant(), parts["host"].Value, Uri.UnescapeDataString(parts["path"].Value),
            parts["query"].Value)
        : null;

    /// <summary>It must not become the name of a folder.</summary>
    public static void RejectConnectionString(string text)
    {
        if (IsConnectionString(text))
            throw Invalid("this is a connection string; give it as a credential, and abs://CONTAINER/PATH as the address");
    }

    public static bool IsConnectionString(string text) => ConnectionString().IsMatch(text);

    public static ObjectStoreException Invalid(string reason) => new(ObjectStoreProblem.Invalid, "open", "store", reason);

    /// <summary>For every scheme except file and s3.</summary>
    public StoreLocation ToLocation()
    {
        var scheme = StoreSchemes.Resolve(Scheme);
        if (AccountAndBucket().Match(Host) is not { Success: true, Groups: var host } || (scheme == "gs" && host["account"].Success))
            throw Invalid($"expected {scheme}://{(scheme == "abs" ? "ACCOUNT@CONTAINER" : "BUCKET")}/PATH, without credentials");
        if (scheme == "abs" && (host["bucket"].Value.AsSpan().ContainsAny('.', ':') || host["account"].Length > 24))
            throw Invalid("expected abs://ACCOUNT@CONTAINER/PATH, without credentials; give a server as ?endpoint=URL");
        Dictionary<string, string> parameters = new(StringComparer.OrdinalIgnoreCase);
        foreach (var pair in Query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(parameter => parameter.Split('=', 2)))
            parameters[pair[0]] = pair.Length == 2 ? Uri.UnescapeDataString(pair[1]).Trim() : "";
        parameters.Remove("endpoint", out var endpoint);
        if (scheme == "abs" && parameters.Count > 0)
            throw Invalid("the only parameter of abs:// is endpoint; a SAS token belongs with the credentials");
        if (scheme == "gs" && parameters.Count > (parameters.ContainsKey("credentials") ? 1 : 0))
            throw Invalid("the only parameters of gs:// are endpoint and credentials");
        return new StoreLocation
        {
            Scheme = scheme,
            Account = host["account"].Success ? host["account"].Value : null,
            Bucket = host["bucket"].Value,
            Prefix = Path.Trim('/'),
            Endpoint = endpoint is null ? null : ParseEndpoint(endpoint),
            Parameters = parameters,
        };
    }

    public static Uri ParseEndpoint(string text) => S3Url.ParseEndpoint(text) is { Query: "" } endpoint
        ? endpoint
        : throw Invalid("the endpoint cannot have parameters; a SAS token belongs with the credentials");

    [GeneratedRegex(@"^((?<scheme>[A-Za-z][A-Za-z0-9+]*)://(?<host>(arn:[^/?]*:accesspoint/)?[^/?]*)|(?<scheme>(?i:file)):(?=/))"
        + @"(?<path>[^?]*)\??(?<query>.*)")]
    private static partial Regex Pattern();

    [GeneratedRegex(@"^((?<account>[^:@]+)@)?(?<bucket>[^:@]+(:\d+)?)$")]
    private static partial Regex AccountAndBucket();

    [GeneratedRegex(@"(^|;)\s*(AccountKey|SharedAccessSignature|UseDevelopmentStorage)=", RegexOptions.IgnoreCase)]
    private static partial Regex ConnectionString();
}
