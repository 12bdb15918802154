using Cluster.Actors.Archive;
using Cluster.Archive.Retention;
using Cluster.Archive.Upload;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Platform.Files;
using Cluster.Server.Settings.Table;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Server.Settings;

/// <summary>The cluster.archive settings.</summary>
internal sealed record ArchiveTarget
{
    public required StoreAddress Address { get; init; }

    /// <summary>If null, credentials are looked up as the cloud's own tools do.</summary>
    public required string? AccessKey { get; init; }

    public required string? SecretKey { get; init; }

    /// <summary>Those in force: the two above, until a rotation sets others. Any thread.</summary>
    internal StoreKeys Keys { get => Volatile.Read(ref field) ?? new(AccessKey, SecretKey); set => Volatile.Write(ref field, value); }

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

    public IObjectStore OpenForReading(RetryPolicy retries)
    {
        var keys = Keys;
        return Address.With(keys.AccessKey, keys.SecretKey).OpenForReading(retries);
    }

    /// <summary>Opens the store for an archiver.</summary>
    public Task<IObjectStore> OpenAsync(RetryPolicy retries, CancellationToken cancellation) =>
        Address.OpenAsync(() => Keys, UploadSockets.CreateHandler, retries, cancellation);

    /// <summary>The one check of a store, for a founder, a new URL and new credentials. The caller disposes the result.</summary>
    /// <exception cref="Cluster.Storage.StorageException">An archiver would fail there.</exception>
    internal async Task<StoreTrial> TryAsync(CancellationToken cancellation)
    {
        var retries = new RetryPolicy { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20) };
        var trial = new StoreTrial(await OpenAsync(retries, cancellation).ConfigureAwait(false), Address.Prefix, retries);
        try
        {
            await trial.RunAsync(cancellation).ConfigureAwait(false);
            return trial;
        }
        catch
        {
            await trial.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc cref="ArchiveRoots.StrangersAsync"/>
    internal Task<Guid[]> StrangersInAsync(IObjectStore store, Guid? own, CancellationToken cancellation) =>
        ArchiveRoots.StrangersAsync(store, Address.Prefix, own, Replaces, cancellation);

    /// <summary>The value of cluster.archive.replaces that also declares those clusters gone.</summary>
    internal string Replacing(IEnumerable<Guid> others) => Definition.ListOf(Replaces.Concat(others).Select(cluster => $"{cluster}"));

    /// <summary>Reads every key even if archiving is off, so that mistakes are reported early.</summary>
    internal static ArchiveTarget? Read(SettingsReader reader)
    {
        string url = reader.Get(ArchiveSection.Url);
        if (url.Split(':', 2) is [var scheme and ("s3" or "abs" or "gs"), not ['/', '/', ..]] && !Directory.Exists($"{scheme}:"))
            throw new SettingsException($"{ArchiveSection.Url.Key}: expected two slashes after {scheme}:");
        foreach (var setting in ArchiveSection.Top.Settings) reader.Get(setting);
        if (url.Length == 0) return null;
        var keepFor = reader.Get(ArchiveSection.KeepFor);
        return new ArchiveTarget
        {
            Address = AddressOf(reader, url),
            Replaces = reader.Get(ArchiveSection.Replaces),
            AccessKey = reader.Get(ArchiveSection.AccessKey) is [_, ..] accessKey ? accessKey : null,
            SecretKey = reader.Get(ArchiveSection.SecretKey) is [_, ..] secretKey ? secretKey : null,
            Recipients = reader.Get(ArchiveSection.Recipients),
            Compress = reader.Get(ArchiveSection.Compress),
            LayersSnapshots = reader.Get(ArchiveSection.LayeredSnapshots),
            SegmentAge = reader.Get(ArchiveSection.SegmentAge),
            Retention = keepFor == TimeSpan.Zero
                ? null
                : new RetentionPolicy { KeepFor = keepFor, SnapshotsMin = reader.Get(ArchiveSection.KeepSnapshots) },
            Settings = new ArchiveSettings
            {
                RpoTarget = reader.Get(ArchiveSection.RpoTarget),
                WhenBehind = reader.Get(ArchiveSection.ActionWhenBehind),
                BehindBytesMax = reader.Get(ArchiveSection.MaxBehindBytes),
                SnapshotInterval = reader.Get(ArchiveSection.SnapshotInterval),
                CheckInterval = reader.Get(ArchiveSection.CheckInterval),
                VerifyInterval = reader.Get(ArchiveSection.VerifyInterval),
                TestInterval = reader.Get(ArchiveSection.TestRestoreInterval),
                TestsOnlyHashes = reader.Get(ArchiveSection.Recipients).Count > 0 && reader.Get(ArchiveSection.TestRestoreIdentity) is [],
                HeartbeatUrl = reader.Get(ArchiveSection.HeartbeatUrl),
                HeartbeatInterval = reader.Get(ArchiveSection.HeartbeatInterval),
            },
            TestRestoreInterval = reader.Get(ArchiveSection.TestRestoreInterval),
            TestRestoreIdentities = reader.Get(ArchiveSection.TestRestoreIdentity),
        };
    }

    internal static Guid[] ReadClusterIds(SettingsReader reader, string key)
    {
        const string Ids = "a list of cluster ids, as `cluster archive list` shows them";
        return [.. reader.TextList(key, Ids).Select(text =>
            Guid.TryParse(text, out var id) ? id : throw new SettingsException($"{key}: expected {Ids}, got '{text}'"))];
    }

    internal static IReadOnlyList<AgeRecipient> ReadRecipients(SettingsReader reader, string key)
    {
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

    internal static IReadOnlyList<AgeIdentity> ReadIdentities(SettingsReader reader, string key)
    {
        string file = reader.Text(key);
        try
        {
            return file.Length == 0 ? [] : AgeKeyFile.ParseIdentities(TextFile.Read(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or AgeException)
        {
            throw reader.Wrong(key, $"a file of age identities ({e.Message})");
        }
    }

    internal static Uri? ReadHeartbeatUrl(SettingsReader reader, string key)
    {
        string text = reader.Text(key);
        if (text.Length == 0) return null;
        return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            ? url
            : throw reader.Wrong(key, "an address, https://HOST/PATH");
    }

    private static StoreAddress AddressOf(SettingsReader reader, string url)
    {
        try
        {
            // Other nodes have other working directories.
            var address = StoreAddress.Parse(url);
            return reader.Spelled(ArchiveSection.Url.Key, address, address.Folder ?? url);
        }
        catch (ObjectStoreException e)
        {
            throw reader.WrongSecret(ArchiveSection.Url.Key, $"a folder or the URL of a store ({e.Message})");
        }
    }
}
