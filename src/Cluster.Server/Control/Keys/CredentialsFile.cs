using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Backend;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Storage;
using Microsoft.Extensions.Logging;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Keys;

/// <summary>The archive's credentials from their last rotation. They override the node's configuration, which it cannot rewrite.</summary>
internal sealed class CredentialsFile(NodeHandle self, NodeSettings settings) : KeyFiles
{
    private const int ReplacedMax = 16;

    private static readonly TimeSpan ReopeningLimit = TimeSpan.FromSeconds(10);

    private readonly string _path = Path.Combine(settings.InForce.Settings.DataDir, "start", "credentials.json");

    /// <summary>Of those in force. It is taken when they come into force, because a file of credentials may be replaced later.</summary>
    private volatile string? _digest;

    public NodeSettings Settings => settings;

    public override string? Obstacle => null;

    public override bool AreInFolder => settings.ArchiveCredentials.Count > 0;

    private string UrlInForce => settings.InForce.ValueOf(Protection.ArchiveKey);

    /// <exception cref="RequestRefusedException">The request has none, or two kinds.</exception>
    public static StoreKeys KeysOf(RotationRequest request)
    {
        bool hasKeys = request.FromEnvironment != true;
        if (hasKeys && string.IsNullOrEmpty(request.SecretKey))
            throw Invalid("the new credentials are missing: give --config FILE with cluster.archive.secret-key, or --from-environment");
        if (!hasKeys && (request.AccessKey ?? request.SecretKey) is not null)
            throw Invalid("fromEnvironment goes without accessKey and secretKey");
        return new StoreKeys(request.AccessKey is "" ? null : request.AccessKey, request.SecretKey);
    }

    /// <summary>Called before the archive is opened. A damaged file is fetched again from the other nodes.</summary>
    public void Load(ILogger log)
    {
        if (Read() is { } rotated)
        {
            settings.UseArchiveCredentials(rotated);
            log.LogInformation("the archive's credentials are those of `cluster rotate credentials`, and override the configured ones");
        }
        else if (File.Exists(_path))
        {
            log.LogError("{File} is damaged, so the configured credentials hold until a peer sends it", _path);
        }

        NoteDigest();
    }

    /// <summary><see cref="CredentialsRotation"/> has had them tried.</summary>
    public override Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation)
    {
        var before = Read();
        string[] replaced = [.. new[] { _digest }.OfType<string>().Union(before?.Replaced ?? []).Take(ReplacedMax)];
        var former = request.FormerUrl is { } url ? new FormerStore(url, before?.For(url))
            : before?.Former?.Url == settings.StoredArchiveUrl ? null : before?.Former;
        var next = new RotatedCredentials(RandomNumberGenerator.GetHexString(32), KeysOf(request), replaced, former);
        return Task.FromResult(new NewKey(next.Id, TextOf(next)));
    }

    /// <summary>Tries them on this node, and changes nothing.</summary>
    public async Task<CredentialsTrial> TryAsync(CredentialsTrialRequest request, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(SettingTrials.Limit);
        try
        {
            var archive = settings.ArchiveAt(request.Url);
            if (archive?.Address.Bucket is not null && request.Keys is { AccessKey: null, SecretKey: not null })
                return Failed("the new cluster.archive.access-key is missing");
            string? digest = CredentialsDigest.Of(archive?.Address.Location, request.Keys);
            string[] lost = archive is null ? [] : await LostAsync(archive with { Keys = request.Keys }).ConfigureAwait(false);
            return digest is null
                ? new(Failure: null, lost, IsUnchanged: false, IsReplaced: false)
                : new(Failure: null, lost, IsUnchanged: digest == _digest, IsReplaced: Read()?.Replaced?.Contains(digest) == true);
        }
        catch (Exception e) when (e is StorageException or SettingsException)
        {
            return Failed(e.Message);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return Failed($"no answer within {SettingTrials.Limit.TotalSeconds} s");
        }

        static CredentialsTrial Failed(string cause) => new(cause, [], IsUnchanged: false, IsReplaced: false);

        // An archiver that has never reached that store has nothing to lose.
        async Task<string[]> LostAsync(ArchiveTarget archive)
        {
            var trial = await archive.TryAsync(limit.Token).ConfigureAwait(false);
            await using var closing = trial.ConfigureAwait(false);
            return request.Url == UrlInForce && self.Backend?.Archive?.Archiver is { Address: not null } archiver
                ? [.. trial.Store.Protections.Missing.Except(archiver.MissingProtections)]
                : [];
        }
    }

    /// <summary>Whether that rotation has given this node those credentials.</summary>
    public bool Has(Rotation rotation, StoreKeys keys) =>
        Read() is { } rotated && rotated.Id == rotation.Id && settings.KeysFor(settings.StoredArchiveUrl).AreSameAs(keys);

    public override string? Find(string id) => Read() is { } rotated && rotated.Id == id ? TextOf(rotated) : null;

    /// <summary>A node with earlier credentials can always join, and the operator has no part in this file.</summary>
    public override bool HaveMissed(Rotation done) => Find(done.Id) is null;

    public override void Take(RotationStage stage, NewKey key)
    {
        Write(_path, key.Text);
        settings.UseArchiveCredentials(ApiJson.Read<RotatedCredentials>(Encoding.UTF8.GetBytes(key.Text)));
        NoteDigest();
    }

    /// <summary>The text names no object, so that it stays the same from one attempt to the next.</summary>
    public override async Task<string?> ConfirmAsync()
    {
        if (self.Backend?.Archive is not { } archive) return null;
        using var limit = new CancellationTokenSource(ReopeningLimit);
        try
        {
            await archive.Archiver.ReachAsync(limit.Token).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is StorageException or OperationCanceledException or ObjectDisposedException)
        {
            return "its archiver does not reach the store with the new credentials, and `cluster archive status` says why. "
                + "Fix that, or rotate to other credentials";
        }
    }

    private static string TextOf(RotatedCredentials rotated) => ApiJson.Indented(rotated) + "\n";

    private void NoteDigest() =>
        _digest = CredentialsDigest.Of(settings.InForce.Settings.Archive?.Address.Location, settings.KeysFor(UrlInForce));

    /// <summary>Null if it is missing or damaged.</summary>
    private RotatedCredentials? Read()
    {
        try
        {
            return File.Exists(_path) ? ApiJson.Read<RotatedCredentials>(File.ReadAllBytes(_path)) : null;
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
