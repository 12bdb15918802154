using System.Globalization;
using Cluster.ObjectStores.Stores;
using Cluster.Platform.Files;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Daemon.Configuration;

/// <summary>Reads the keys of a replica. At the top level the same keys are defaults. A replica's key wins over its URL.</summary>
internal static class ReplicaConfigReader
{
    /// <summary>Everything except the location. The keys of other types of store stay unknown, which earns them a warning.</summary>
    public static ReplicaOptions ReadShared(YamlSection section, string? type = null)
    {
        foreach (string key in (string[])["sse-customer-algorithm", "sse-customer-key", "sse-customer-key-path", "sse-kms-key-id"])
        {
            if (section.Has(key)) throw section.Error(key, "is not supported; use age, or the bucket's default encryption");
        }

        section.Ignore("sign-payload", "require-content-md5", "concurrency", "auto-recover", "retention-check-interval", "name");
        var age = section.Section("age");
        var replica = new ReplicaOptions
        {
            Bucket = section.Text("bucket"),
            Endpoint = section.Text("endpoint"),
            AgeRecipients = [.. ReadKeys(age, "recipients"), .. ReadKeys(section, "age-recipients")],
            AgeIdentities = [.. ReadKeys(age, "identities"), .. ReadKeys(section, "age-identities")],
        };
        replica = type is not (null or "abs") ? replica : replica with
        {
            AccountName = section.Text("account-name"),
            AccountKey = section.Text("account-key"),
            SasToken = section.Text("sas-token"),
            ConnectionString = section.Text("connection-string"),
        };
        return type is "abs" or "gs" ? replica : replica with
        {
            Region = section.Text("region"),
            AccessKeyId = section.Text("access-key-id"),
            SecretAccessKey = section.Text("secret-access-key"),
            ForcePathStyle = section.Flag("force-path-style"),
            SkipVerify = section.Flag("skip-verify") ?? false,
            PartBytes = section.Parse("part-size", "a size such as 16MiB", SizeOf),
            StorageClass = ReadStorageClass(section),
        };
    }

    public static ReplicaOptions Read(YamlSection section, ReplicaOptions defaults)
    {
        var location = ReadLocation(section, section.Text("bucket"), defaults.Bucket);
        var own = ReadShared(section, location.Type);
        own = own with
        {
            Scheme = location.Scheme, Bucket = location.Bucket, Path = location.Path, Parameters = location.Parameters,
            Endpoint = own.Endpoint ?? location.Endpoint,
        };
        var replica = Complete(Complete(own, location), defaults);
        return replica.Type == "s3" ? replica with { SkipVerify = section.Flag("skip-verify") ?? replica.SkipVerify } : replica;
    }

    /// <summary>A replica takes only the defaults of its own type of store.</summary>
    public static ReplicaOptions Complete(ReplicaOptions replica, ReplicaOptions defaults)
    {
        replica = replica with
        {
            AgeRecipients = replica.AgeRecipients.Count > 0 ? replica.AgeRecipients : defaults.AgeRecipients,
            AgeIdentities = replica.AgeIdentities.Count > 0 ? replica.AgeIdentities : defaults.AgeIdentities,
        };
        var secrets = replica.AzureSecret is null ? defaults : replica;
        return replica.Type switch
        {
            "s3" => replica with
            {
                Endpoint = replica.Endpoint ?? defaults.Endpoint,
                Region = replica.Region ?? defaults.Region,
                AccessKeyId = replica.AccessKeyId ?? defaults.AccessKeyId,
                SecretAccessKey = replica.SecretAccessKey ?? defaults.SecretAccessKey,
                ForcePathStyle = replica.ForcePathStyle ?? defaults.ForcePathStyle,
                SkipVerify = replica.SkipVerify || defaults.SkipVerify,
                PartBytes = replica.PartBytes ?? defaults.PartBytes,
                StorageClass = replica.StorageClass ?? defaults.StorageClass,
            },
            "abs" => replica with
            {
                Endpoint = replica.Endpoint ?? (secrets.ConnectionString is null ? defaults.Endpoint : null),
                AccountName = replica.AccountName ?? defaults.AccountName,
                AccountKey = secrets.AccountKey,
                SasToken = secrets.SasToken,
                ConnectionString = secrets.ConnectionString,
            },
            _ => replica,
        };
    }

    public static ReplicaOptions ParseUrl(string url) => ReplicaOptions.Parse(url) is var replica && replica.Bucket is null
        ? replica with { Path = SqliteConfig.ExpandPath(replica.Path) }
        : replica;

    /// <summary>Release 0.3.0 ignored the key, so a class that cannot be used does not stop the start.</summary>
    private static string? ReadStorageClass(YamlSection section)
    {
        string? name = section.Text("storage-class");
        if (!S3Url.IsOffline(name)) return name;
        section.Warn("storage-class", $"is ignored, because compaction could not read files of the class {name}");
        return null;
    }

    private static ReplicaOptions ReadLocation(YamlSection section, string? bucket, string? defaultBucket)
    {
        string? url = section.Text("url"), path = section.Text("path"), type = section.Text("type")?.ToLowerInvariant();
        if (url is not null && path is not null) throw section.Error("path", "cannot be used together with url");
        if (url is not null && bucket is not null) throw section.Error("bucket", "cannot be used together with url");
        if (path is not null && ReplicaOptions.IsUrl(path)) throw section.Error("path", "cannot be a URL; use the key url");
        try
        {
            if (url is not null) return ParseUrl(url);
        }
        catch (ObjectStoreException e)
        {
            throw section.Error("url", e.Message);
        }

        return (type ?? (bucket is null ? "file" : "s3")) switch
        {
            "file" => ParseUrl(path ?? throw section.Error("url", "url or path is required")),
            "s3" or "abs" or "gs" or "gcs" => new()
            {
                Scheme = type == "gcs" ? "gs" : type,
                Path = path ?? "",
                Bucket = bucket ?? defaultBucket ?? throw section.Error("bucket", "is required"),
            },
            _ => throw section.Error("type", $"'{type}' is not supported; the types are file, s3, abs and gs"),
        };
    }

    /// <summary>A value is a key or the path of a key file. An empty one, as from an unset variable, must not mean plaintext.</summary>
    private static IEnumerable<string> ReadKeys(YamlSection section, string key)
    {
        string[] values = section.Texts(key);
        if (values.Contains("") || (section.Mentions(key) && values is [])) throw section.Error(key, "is empty; is a variable unset?");
        return values.SelectMany(value =>
        {
            bool isFile = value is ['/' or '~' or '.', ..] || File.Exists(value);
            if (isFile && !File.Exists(SqliteConfig.ExpandPath(value))) throw section.Error(key, $"{value} does not exist");
            string text = isFile ? TextFile.Read(SqliteConfig.ExpandPath(value)) : value;
            string[] keys = [.. text.Split(['\r', '\n'], StringSplitOptions.TrimEntries).Where(line => line is not ("" or ['#', ..]))];
            return keys.Length > 0 ? keys : throw section.Error(key, $"{value} holds no key");
        });
    }

    private static long? SizeOf(string text)
    {
        int end = text.AsSpan().LastIndexOfAnyInRange('0', '9') + 1;
        long? unit = text[end..].Trim().ToLowerInvariant().TrimEnd('b') switch
        {
            "" => 1,
            "k" => 1_000,
            "m" => 1_000_000,
            "g" => 1_000_000_000,
            "ki" => 1 << 10,
            "mi" => 1 << 20,
            "gi" => 1 << 30,
            _ => null,
        };
        return double.TryParse(text[..end], CultureInfo.InvariantCulture, out double count) && count > 0 ? (long?)(count * unit) : null;
    }
}
