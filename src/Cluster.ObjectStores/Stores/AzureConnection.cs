using Azure;
using Azure.Core.Pipeline;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;

namespace Cluster.ObjectStores.Stores;

/// <summary>Chooses a container's endpoint and credentials. The kind of a secret is recognized by its form.</summary>
internal static class AzureConnection
{
    private static readonly string[] SecretVariables =
        ["REPLICATE_AZURE_SAS_TOKEN", "LITESTREAM_AZURE_SAS_TOKEN", "REPLICATE_AZURE_ACCOUNT_KEY", "LITESTREAM_AZURE_ACCOUNT_KEY"];

    /// <summary>One for the process, so that many replicas share its tokens.</summary>
    private static readonly Lazy<DefaultAzureCredential> Identity =
        new(() => new(new DefaultAzureCredentialOptions { Diagnostics = { IsTelemetryEnabled = false } }));

    /// <summary>Sends nothing.</summary>
    public static BlobContainerClient Open(StoreLocation location, HttpClient http)
    {
        // The library's default is its newest version, which emulators and some regions do not know yet.
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2026_02_06)
        {
            Transport = new HttpClientTransport(http),
            Retry = { MaxRetries = 0, NetworkTimeout = Timeout.InfiniteTimeSpan },
            Diagnostics = { IsTelemetryEnabled = false, IsLoggingEnabled = false, IsDistributedTracingEnabled = false },
        };
        try
        {
            return OpenService(location, options).GetBlobContainerClient(location.Bucket);
        }
        catch (Exception error) when (error is FormatException or ArgumentException)
        {
            throw StoreUrl.Invalid("the Azure credential is not a valid account key (Base64), SAS token or connection string");
        }
    }

    /// <summary>Null for an identity. The application may have the last variable for an account of its own.</summary>
    public static string? SecretOf(StoreLocation location) =>
        location.SecretKey?.Trim() ?? SecretVariables.Select(location.Variable).FirstOrDefault(value => value is not null)
        ?? (location is { Account: null, AccessKey: null, Endpoint: null } ? location.Variable("AZURE_STORAGE_CONNECTION_STRING") : null);

    private static BlobServiceClient OpenService(StoreLocation location, BlobClientOptions options)
    {
        var account = location.Account ?? location.AccessKey;
        if (account is not null && (account.Length > 24 || !account.All(char.IsAsciiLetterOrDigit)))
            throw StoreUrl.Invalid("the name of an Azure account has at most 24 letters and digits");
        if (location.AccessKey is not null && location.AccessKey != account)
            throw StoreUrl.Invalid("for abs:// the access key is the account's name, and the URL names another account");

        var secret = SecretOf(location);
        if (secret is not null && StoreUrl.IsConnectionString(secret))
        {
            var service = new BlobServiceClient(secret, options);
            return location.Endpoint is null && (account is null || account == service.AccountName)
                ? service
                : throw StoreUrl.Invalid("a connection string cannot be combined with an endpoint or another account");
        }

        var endpoint = location.Endpoint ?? new Uri($"https://{account ?? throw NoAccount()}.blob.core.windows.net");
        if (secret is null)
        {
            return endpoint.Scheme == "https"
                ? new BlobServiceClient(endpoint, Identity.Value, options)
                : throw StoreUrl.Invalid("an http:// endpoint needs an account key or a SAS token");
        }

        // The portal also offers the token as the end of a URL.
        return secret.Contains('&', StringComparison.Ordinal)
            ? new BlobServiceClient(endpoint, new AzureSasCredential(secret.Split('?', 2)[^1]), options)
            : new BlobServiceClient(endpoint, new StorageSharedKeyCredential(account ?? throw NoAccount(), secret), options);
    }

    private static ObjectStoreException NoAccount() =>
        StoreUrl.Invalid("the Azure account is not named; use abs://ACCOUNT@CONTAINER/PATH or a connection string");
}
