using System.Security.Cryptography;
using System.Text;
using Cluster.Actors.Peers.Security;
using Cluster.Platform.Files;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.Keys;

/// <summary>The file of the shared secrets. It is reloaded when a rotation or anybody else has changed it.</summary>
internal sealed class SecretFile : KeyFiles, IDisposable
{
    private const int IdBytes = 16;

    private readonly ClusterSettings _settings;
    private readonly Action _changed;
    private readonly ILogger _log;
    private readonly WatchedFile? _watch;
    private readonly Lock _reloading = new();

    /// <param name="changed">Ends the connections of a secret that was removed.</param>
    public SecretFile(ClusterSettings settings, Action changed, ILogger log)
    {
        _settings = settings;
        _changed = changed;
        _log = log;
        if (settings.SecretFile.Length > 0) _watch = new WatchedFile(Reload, settings.SecretFile);
    }

    /// <inheritdoc cref="WatchedFile.Problem"/>
    public string? Problem => _watch?.Problem;

    public override string? Obstacle =>
        !IsWithin(_settings.DataDir, _settings.SecretFile) ? "its secret is not in a file of its data folder"
        : _settings.Secret.Text.Split(' ').Any(word => word.Length < SharedSecrets.LengthMin) ? "its secret is a phrase of several words"
        : null;

    public static string NewSecret() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    public override Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation)
    {
        string secret = NewSecret();
        return Task.FromResult(new NewKey(IdOf(secret), secret));
    }

    public override string? Find(string id) => Array.Find(Read(), secret => IdOf(secret) == id);

    public override string[] NamesBeside(NewKey key) => [.. Read().Except([key.Text]).Select(other => NameOf(other, keyedBy: key.Text))];

    public override void Take(RotationStage stage, NewKey key)
    {
        string[] held = Read();
        var wanted = stage switch
        {
            RotationStage.Accept => held.Append(key.Text),
            RotationStage.Use => held.Prepend(key.Text),
            _ => [key.Text],
        };
        Write(_settings.SecretFile, string.Join('\n', wanted.Distinct()) + "\n");
        if (Reload() is { } problem) throw new IOException(problem);
    }

    public void Dispose() => _watch?.Dispose();

    private static string IdOf(string secret) => NameOf("rotation", keyedBy: secret);

    private static string NameOf(string text, string keyedBy) =>
        Convert.ToHexString(SharedSecrets.Prove(Encoding.UTF8.GetBytes(keyedBy), Encoding.UTF8.GetBytes(text)), 0, IdBytes);

    private string[] Read() => SharedSecrets.WordsOf(TextFile.Read(_settings.SecretFile));

    /// <summary>Returns why it has failed, or null.</summary>
    private string? Reload()
    {
        using var onlyOne = _reloading.EnterScope();
        try
        {
            string text = TextFile.Read(_settings.SecretFile);
            if (!new SharedSecrets(text).AreNeeded) throw new FormatException("there is no secret in it");
            _settings.Secret.Replace(text);
            _changed();
            _log.LogInformation("reloaded the shared secrets from {File}", _settings.SecretFile);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            _log.LogError("keeping the previous shared secrets: {File}: {Cause}", _settings.SecretFile, e.Message);
            return $"{_settings.SecretFile}: {e.Message}";
        }
    }
}
