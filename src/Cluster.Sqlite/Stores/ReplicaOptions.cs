using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>Where a replica is and how it is encrypted. Without a <see cref="Bucket"/> it is a folder.</summary>
public sealed record ReplicaOptions
{
    private static readonly string[] CredentialPrefixes = ["REPLICATE", "LITESTREAM"];

    /// <summary>The folder, or the key prefix within the bucket.</summary>
    public string Path { get; init; } = "";

    /// <summary>The store of a <see cref="Bucket"/>: s3 (the default), abs, gs or another of the <see cref="StoreSchemes"/>.</summary>
    public string? Scheme { get; init; }

    /// <summary>A bucket, the ARN of an S3 access point, or an Azure container.</summary>
    public string? Bucket { get; init; }

    /// <summary>Null: the cloud's own. Without a scheme, local and private hosts use HTTP and all others HTTPS.</summary>
    public string? Endpoint { get; init; }

    public string? Region { get; init; }

    /// <summary>Null: the AWS_, REPLICATE_ or LITESTREAM_ACCESS_KEY_ID variable, and then the AWS SDK's default sources.</summary>
    public string? AccessKeyId { get; init; }

    public string? SecretAccessKey { get; init; }

    /// <summary>The Azure storage account.</summary>
    public string? AccountName { get; init; }

    /// <summary>Without any of Azure's three secrets, Litestream's variables apply, and then the machine's identity.</summary>
    public string? AccountKey { get; init; }

    /// <summary>Wins over <see cref="AccountKey"/>.</summary>
    public string? SasToken { get; init; }

    /// <summary>Names Azure's endpoint, account and secret at once. Wins over <see cref="SasToken"/>.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>Null: true if there is an <see cref="Endpoint"/>.</summary>
    public bool? ForcePathStyle { get; init; }

    /// <summary>Accepts any TLS certificate.</summary>
    public bool SkipVerify { get; init; }

    /// <summary>The part size of multipart uploads, from 5 MiB (the default) to 1 GiB.</summary>
    public long? PartBytes { get; init; }

    /// <summary>The S3 storage class of new files, such as STANDARD_IA. Null: the bucket's default.</summary>
    public string? StorageClass { get; init; }

    /// <summary>Public age keys that files are encrypted to. Empty: those of <see cref="AgeIdentities"/>.</summary>
    public IReadOnlyList<string> AgeRecipients { get; init; } = [];

    /// <summary>Secret age keys. Restore and compaction of an encrypted replica need one.</summary>
    public IReadOnlyList<string> AgeIdentities { get; init; } = [];

    /// <summary>Holds a file above 256 KiB while it is uploaded. Null: the system's temporary folder.</summary>
    public string? TemporaryFolder { get; init; }

    public RetryPolicy Retries { get; init; } = new();

    internal IReadOnlyDictionary<string, string>? Parameters { get; init; }

    internal string Type => Scheme?.ToLowerInvariant() ?? (Bucket is null ? "file" : "s3");

    internal string? AzureSecret => NullIfEmpty(ConnectionString) ?? NullIfEmpty(SasToken) ?? NullIfEmpty(AccountKey);

    /// <summary>Parses a folder, a <c>file://</c> URL or a URL of one of the <see cref="StoreSchemes"/>.</summary>
    /// <exception cref="ObjectStoreException">The message names what is wrong.</exception>
    public static ReplicaOptions Parse(string urlOrPath)
    {
        StoreUrl.RejectConnectionString(urlOrPath);
        if (StoreUrl.TryParse(urlOrPath) is { } url)
            return ReplicaUrl.Parse(url);

        // A mistyped URL must not become a local folder.
        return ReplicaUrl.MistypedScheme().Match(urlOrPath) is { Success: true } typo && !System.IO.Path.IsPathFullyQualified(urlOrPath)
            ? throw ReplicaUrl.Invalid($"a URL begins like s3:// or file://, not '{typo.Value}'; put ./ before a folder of that name")
            : new() { Path = urlOrPath };
    }

    /// <summary>The location, without secrets.</summary>
    public override string ToString() =>
        Bucket is null ? Path : $"{Type}://{(Type == "abs" && AccountName is not null ? AccountName + "@" : "")}{Bucket}/{Path.Trim('/')}";

    internal static bool IsUrl(string text) => StoreUrl.TryParse(text) is not null;

    internal ReplicaOptions Below(string relativePath) => this with { Path = System.IO.Path.Join(Path, relativePath) };

    internal StoreLocation ToLocation(Func<string, string?> environment)
    {
        var scheme = StoreSchemes.Resolve(Type);
        if (scheme == "s3")
            return StoreLocation.Of(ToS3Options(environment));
        var location = new StoreLocation
        {
            Scheme = scheme,
            Account = NullIfEmpty(AccountName),
            Bucket = BucketName(),
            Prefix = KeyPrefix(),
            Endpoint = NullIfEmpty(Endpoint) is { } endpoint ? StoreUrl.ParseEndpoint(endpoint) : null,
            AccessKey = NullIfEmpty(AccessKeyId),
            SecretKey = (scheme == "abs" ? AzureSecret : null) ?? NullIfEmpty(SecretAccessKey),
            Retries = Retries,
            Environment = environment,
            AllowsAnyName = true,
        };
        return Parameters is null ? location : location with { Parameters = Parameters };
    }

    internal S3Options ToS3Options(Func<string, string?> environment)
    {
        var (key, secret) = (NullIfEmpty(AccessKeyId), NullIfEmpty(SecretAccessKey));

        // The SDK reads the AWS_ variables itself, together with the session token.
        if ((key ?? secret ?? Variable("AWS_ACCESS_KEY_ID")) is null
            && CredentialPrefixes.FirstOrDefault(name => Variable($"{name}_ACCESS_KEY_ID") is not null) is { } prefix)
            (key, secret) = (Variable($"{prefix}_ACCESS_KEY_ID"), Variable($"{prefix}_SECRET_ACCESS_KEY"));
        if ((key is null) != (secret is null))
            throw ReplicaUrl.Invalid("the access key id and the secret access key must be set together");
        var endpoint = NullIfEmpty(Endpoint) ?? Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL");
        var url = new S3Url
        {
            Bucket = BucketName(),
            Endpoint = endpoint,
            Region = NullIfEmpty(Region),
            ForcePathStyle = ForcePathStyle ?? endpoint is not null,
            SkipVerify = SkipVerify,
            PartBytes = PartBytes ?? S3Url.PartBytesMin,
            StorageClass = StorageClass,
        };
        return url.ToOptions() with
        {
            Prefix = KeyPrefix(), AllowsAnyName = true, AccessKey = key, SecretKey = secret, Retries = Retries,
        };

        string? Variable(string name) => NullIfEmpty(environment(name));
    }

    private string BucketName() => string.IsNullOrWhiteSpace(Bucket) ? throw ReplicaUrl.Invalid("the bucket name is empty") : Bucket;

    private string KeyPrefix()
    {
        var segments = Path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(segment => segment != ".").ToList();
        return segments.Contains("..") ? throw ReplicaUrl.Invalid("a path in a bucket cannot contain '..'") : string.Join('/', segments);
    }

    private static string? NullIfEmpty(string? text) => string.IsNullOrWhiteSpace(text) ? null : text.Trim();
}
