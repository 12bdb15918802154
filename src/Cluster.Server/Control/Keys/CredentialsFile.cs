using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Storage.Archive.Stores;
using Microsoft.Extensions.Logging;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Keys;

/// <summary>The archive's credentials from their last rotation. They override the node's configuration, which it cannot rewrite.</summary>
internal sealed class CredentialsFile(NodeSettings settings) : KeyFiles
{
    private readonly string _path = Path.Combine(settings.InForce.Settings.DataDir, "start", "credentials.json");

    public override string? Obstacle => null;

    public override bool AreInFolder => settings.ArchiveCredentials.Count > 0;

    /// <summary>Called before the archive is opened. A damaged file is fetched again from the other nodes.</summary>
    public void Load(ILogger log)
    {
        if (Read() is not { } content)
        {
            if (File.Exists(_path)) log.LogError("{File} is damaged, so the configured credentials hold until a peer sends it", _path);
            return;
        }

        settings.UseArchiveCredentials(content.Keys);
        log.LogInformation("the archive's credentials are those of `cluster rotate credentials`, and override the configured ones");
    }

    /// <summary>The id is random, because a hash would confirm a guess at a weak password.</summary>
    public override async Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation)
    {
        bool hasKeys = request.FromEnvironment != true;
        if (hasKeys && string.IsNullOrEmpty(request.SecretKey))
            throw Invalid("the new cluster.archive.secret-key is missing");
        if (!hasKeys && (request.AccessKey ?? request.SecretKey) is not null)
            throw Invalid("fromEnvironment goes without accessKey and secretKey");
        var keys = new StoreKeys(request.AccessKey is "" ? null : request.AccessKey, request.SecretKey);
        try
        {
            if (settings.Stored.ApplyTo(settings.Own).Settings.Archive is { } archive) await TryAsync(archive).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ObjectStoreException or SettingsException)
        {
            throw Invalid($"the archive does not work with the new credentials, so nothing was changed: {e.Message}");
        }

        string id = RandomNumberGenerator.GetHexString(32);
        return new NewKey(id, ApiJson.Indented(new Content(id, keys)) + "\n");

        async Task TryAsync(ArchiveTarget archive)
        {
            if (hasKeys && archive.Address.Bucket is not null && keys.AccessKey is null)
                throw Invalid("the new cluster.archive.access-key is missing");
            var trial = archive with { Keys = keys };
            var store = await trial.OpenAsync(new RetryPolicy { Attempts = 2 }, cancellation).ConfigureAwait(false);
            await store.DisposeAsync().ConfigureAwait(false);
        }
    }

    public override string? Find(string id) => Read() is { } content && content.Id == id ? ApiJson.Indented(content) + "\n" : null;

    /// <summary>A node with earlier credentials can always join, and the operator has no part in this file.</summary>
    public override bool HaveMissed(Rotation done) => Find(done.Id) is null;

    public override void Take(RotationStage stage, NewKey key)
    {
        Write(_path, key.Text);
        settings.UseArchiveCredentials(ApiJson.Read<Content>(Encoding.UTF8.GetBytes(key.Text)).Keys);
    }

    /// <summary>Null if it is missing or damaged.</summary>
    private Content? Read()
    {
        try
        {
            return File.Exists(_path) ? ApiJson.Read<Content>(File.ReadAllBytes(_path)) : null;
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private sealed record Content(string Id, StoreKeys Keys);
}
