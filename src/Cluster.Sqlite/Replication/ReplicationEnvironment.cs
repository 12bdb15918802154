namespace Cluster.Sqlite.Replication;

/// <summary>The variables of <see cref="SqliteReplicator.StartFromEnvironmentAsync"/>. The defaults are Hanzo Replicate's.</summary>
internal static class ReplicationEnvironment
{
    /// <summary>Null if no target is set.</summary>
    public static (ReplicaOptions Target, SqliteReplicatorOptions Options)? Read(
        Func<string, string?> environment, SqliteReplicatorOptions options)
    {
        string? url = Get("URL"), endpoint = Get("S3_ENDPOINT");
        if (url is null && endpoint is null) return null;
        var target = url is not null ? ReplicaOptions.Parse(url) : new ReplicaOptions
        {
            Bucket = Get("S3_BUCKET") ?? "replicate",
            Path = Get("S3_PATH") ?? System.Net.Dns.GetHostName(),
            Region = Get("S3_REGION") ?? "us-central1",
        };
        target = WithKeys(target, environment);
        target = target.Type != "s3" ? target : target with
        {
            Endpoint = target.Endpoint ?? endpoint,
            Region = target.Region ?? Get("S3_REGION"),
            AccessKeyId = target.AccessKeyId ?? Get("S3_ACCESS_KEY"),
            SecretAccessKey = target.SecretAccessKey ?? Get("S3_SECRET_KEY"),
        };
        if (Get("SYNC_INTERVAL") is not { } text) return (target, options);
        if (!GoDuration.TryParse(text, out var interval) || interval == TimeSpan.Zero)
            throw new FormatException($"REPLICATE_SYNC_INTERVAL: expected a duration such as 1s or 500ms, got '{text}'");
        if (interval < options.MonitorInterval) options = options with { MonitorInterval = interval };
        return (target, options with { SyncInterval = interval });

        string? Get(string name) => ValueOf(environment, name);
    }

    /// <summary>An empty key variable, as from a missing secret, must not mean plaintext. Either key alone encrypts.</summary>
    public static ReplicaOptions WithKeys(ReplicaOptions target, Func<string, string?> environment)
    {
        string? recipient = ValueOf(environment, "AGE_RECIPIENT"), identity = ValueOf(environment, "AGE_IDENTITY");
        if ((recipient ?? identity) is null
            && Array.Find(["REPLICATE_AGE_RECIPIENT", "REPLICATE_AGE_IDENTITY"], name => environment(name) is not null) is { } empty)
            throw new FormatException($"{empty} is set but empty; give it a key, or unset it for a replica without encryption");
        return target with { AgeRecipients = recipient is null ? [] : [recipient], AgeIdentities = identity is null ? [] : [identity] };
    }

    private static string? ValueOf(Func<string, string?> environment, string name) =>
        environment("REPLICATE_" + name)?.Trim() is { Length: > 0 } value ? value : null;
}
