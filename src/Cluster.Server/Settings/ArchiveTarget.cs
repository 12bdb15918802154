using Cluster.Actors.Archive;
using Cluster.Server.Settings;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Retention;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Node.Configuration;

/// <summary>The cluster.archive settings.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ArchiveTarget
{
    private const string Url = "cluster.archive.url";

    public required StoreAddress Address { get; init; }

    /// <summary>If null, credentials are looked up as the cloud's own tools do.</summary>
    public required string? AccessKey { get; init; }

    public required string? SecretKey { get; init; }

    public required IReadOnlyList<AgeRecipient> Recipients { get; init; }

    public required bool Compress { get; init; }

    internal bool LayersSnapshots { get; init; }

    public required TimeSpan SegmentAge { get; init; }

    /// <summary>Null: nothing is deleted.</summary>
    public required RetentionPolicy? Retention { get; init; }

    /// <summary>Other clusters at that address, whose archives retention may end.</summary>
    internal Guid[] Replaces { get; init; } = [];

    public required ArchiveSettings Settings { get; init; }

    /// <summary>Zero disables test restores.</summary>
    public required TimeSpan TestRestoreInterval { get; init; }

    /// <summary>Decrypt the archive in test restores. If empty, only the hashes of an encrypted archive are checked.</summary>
    public required IReadOnlyList<AgeIdentity> TestRestoreIdentities { get; init; }

    public IObjectStore OpenForReading(RetryPolicy retries) => Address.With(AccessKey, SecretKey).OpenForReading(retries);

    /// <summary>Opens the store for an archiver.</summary>
    public Task<IObjectStore> OpenAsync(RetryPolicy retries, CancellationToken cancellation) =>
        Address.With(AccessKey, SecretKey, UploadSockets.CreateHandler).OpenAsync(retries, cancellation);

    /// <summary>Reads every key even if archiving is off, so that mistakes are reported early.</summary>
    internal static ArchiveTarget? Read(SettingsReader reader)
    {
        string url = reader.Text(Url);
        if (url.Split(':', 2) is [var scheme and ("s3" or "abs" or "gs"), not ['/', '/', ..]] && !Directory.Exists($"{scheme}:"))
            throw new SettingsException($"{Url}: expected two slashes after {scheme}:");
        string accessKey = reader.Text("cluster.archive.access-key");
        string secretKey = reader.Text("cluster.archive.secret-key");
        var keepFor = reader.Duration("cluster.archive.keep-for", TimeSpan.Zero, TimeSpan.FromDays(36500));
        int snapshots = reader.Integer("cluster.archive.keep-snapshots", 1, 1000);
        const string ReplacesKey = "cluster.archive.replaces", Ids = "a list of cluster ids, as `cluster archive list` shows them";
        Guid[] replaces = [.. reader.TextList(ReplacesKey, Ids).Select(text =>
            Guid.TryParse(text, out var id) ? id : throw new SettingsException($"{ReplacesKey}: expected {Ids}, got '{text}'"))];
        var target = new
        {
            Recipients = ReadRecipients(reader),
            Compress = reader.Switch("cluster.archive.compress"),
            LayersSnapshots = reader.Switch("cluster.archive.layered-snapshots"),
            TestRestoreInterval = reader.Duration("cluster.archive.test-restore-interval", TimeSpan.Zero, TimeSpan.FromDays(3650)),
            TestRestoreIdentities = ReadIdentities(reader),
            SegmentAge = reader.Duration("cluster.archive.segment-age", TimeSpan.Zero, TimeSpan.FromDays(30)),
            Settings = new ArchiveSettings
            {
                RpoTarget = reader.Duration("cluster.archive.rpo-target", TimeSpan.FromMilliseconds(200), TimeSpan.FromHours(1)),
                WhenBehind = reader.Choice("cluster.archive.when-behind", ("stop-writes", WhenBehind.StopWrites), ("gap", WhenBehind.Gap)),
                BehindBytesMax = reader.Size("cluster.archive.max-behind-bytes", 1 << 20, 1L << 50),
                SnapshotInterval = reader.Duration("cluster.archive.snapshot-interval", TimeSpan.Zero, TimeSpan.FromDays(3650)),
                CheckInterval = reader.Duration("cluster.archive.check-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(1)),
                VerifyInterval = reader.Duration("cluster.archive.verify-interval", TimeSpan.Zero, TimeSpan.FromDays(3650)),
                HeartbeatUrl = HeartbeatUrl(reader),
                HeartbeatInterval = reader.Duration("cluster.archive.heartbeat-interval", TimeSpan.FromMinutes(1), TimeSpan.FromDays(1)),
            },
        };
        if (url.Length == 0) return null;
        return new ArchiveTarget
        {
            Address = AddressOf(reader, url),
            Replaces = replaces,
            AccessKey = accessKey.Length == 0 ? null : accessKey,
            SecretKey = secretKey.Length == 0 ? null : secretKey,
            Recipients = target.Recipients,
            Compress = target.Compress,
            LayersSnapshots = target.LayersSnapshots,
            SegmentAge = target.SegmentAge,
            Retention = keepFor == TimeSpan.Zero ? null : new RetentionPolicy { KeepFor = keepFor, SnapshotsMin = snapshots },
            Settings = target.Settings,
            TestRestoreInterval = target.TestRestoreInterval,
            TestRestoreIdentities = target.TestRestoreIdentities,
        };
    }

    private static StoreAddress AddressOf(SettingsReader reader, string url)
    {
        try
        {
            // Other nodes have other working directories.
            var address = StoreAddress.Parse(url);
            return reader.Spelled(Url, address, address.Folder ?? url);
        }
        catch (ObjectStoreException e)
        {
            throw reader.WrongSecret(Url, $"a folder or the URL of a store ({e.Message})");
        }
    }

    private static List<AgeRecipient> ReadRecipients(SettingsReader reader)
    {
        const string key = "cluster.archive.recipients";
        const string expected = "a list of age recipients, [\"age1…\", …]";
        try
        {
            List<AgeRecipient> recipients = [.. reader.TextList(key, expected).Select(AgeRecipient.Parse)];
            AgeRecipient.CheckTogether(recipients);
            return recipients;
        }
        catch (AgeException e)
        {
            throw reader.Wrong(key, $"{expected} ({e.Message})");
        }
    }

    private static IReadOnlyList<AgeIdentity> ReadIdentities(SettingsReader reader)
    {
        const string key = "cluster.archive.test-restore-identity";
        string file = reader.Text(key);
        try
        {
            return file.Length == 0 ? [] : AgeKeyFile.ParseIdentities(File.ReadAllText(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or AgeException)
        {
            throw reader.Wrong(key, $"a file of age identities ({e.Message})");
        }
    }

    private static Uri? HeartbeatUrl(SettingsReader reader)
    {
        const string key = "cluster.archive.heartbeat-url";
        string text = reader.Text(key);
        if (text.Length == 0) return null;
        return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            ? url
            : throw reader.Wrong(key, "an address, https://HOST/PATH");
    }
}
