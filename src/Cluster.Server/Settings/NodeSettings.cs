using Cluster.ObjectStores.Stores;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>What a node's files say, what it runs with, and what its cluster stores now. Thread-safe.</summary>
internal sealed class NodeSettings
{
    private volatile StoredSettings _stored;
    private volatile RotatedCredentials? _rotated;

    /// <param name="stored">What the data folder has. Null until the node is in a cluster.</param>
    /// <exception cref="SettingsException">The cluster's settings do not fit those of the node.</exception>
    public NodeSettings(LoadedSettings own, StoredSettings? stored)
    {
        Own = own;
        InForce = stored?.ApplyTo(own) ?? own;
        _stored = stored ?? StoredSettings.None;
    }

    public LoadedSettings Own { get; }

    /// <summary>As they were at the start.</summary>
    public LoadedSettings InForce { get; }

    public StoredSettings Stored { get => _stored; set => _stored = value; }

    /// <summary>The archive that the node would have after a restart. Empty for none.</summary>
    public string StoredArchiveUrl => Stored.Values.GetValueOrDefault(ArchiveSection.Url.Key) ?? InForce.ValueOf(ArchiveSection.Url.Key);

    /// <summary>The credentials for that archive, by their keys. Those that the node lacks are left out.</summary>
    public Dictionary<string, string> ArchiveCredentials
    {
        get
        {
            var (access, secret) = (ArchiveSection.AccessKey.Key, ArchiveSection.SecretKey.Key);
            var keys = KeysFor(StoredArchiveUrl);
            var both = new Dictionary<string, string> { [access] = keys.AccessKey ?? "", [secret] = keys.SecretKey ?? "" };
            return both.Where(setting => setting.Value.Length > 0).ToDictionary();
        }
    }

    /// <summary>They replace those of the node's files.</summary>
    public void UseArchiveCredentials(RotatedCredentials rotated)
    {
        _rotated = rotated;
        InForce.Settings.Archive?.Keys = KeysFor(InForce.ValueOf(ArchiveSection.Url.Key));
    }

    /// <summary>The credentials that this node would use for an archive at that URL.</summary>
    public StoreKeys KeysFor(string url) => _rotated?.For(url) ?? new(Given(ArchiveSection.AccessKey), Given(ArchiveSection.SecretKey));

    /// <summary>The archive that this node would have with the cluster's settings and that URL. Null for an empty one.</summary>
    /// <exception cref="SettingsException">It is no URL, or the cluster's settings do not fit those of the node.</exception>
    public ArchiveTarget? ArchiveAt(string url) =>
        ArchiveOf(StoredSettings.Override(Stored.ApplyTo(Own), new Dictionary<string, string> { [ArchiveSection.Url.Key] = url }));

    /// <summary>The archive of those settings, with the credentials that this node would use for it.</summary>
    public ArchiveTarget? ArchiveOf(LoadedSettings loaded) =>
        loaded.Settings.Archive is { } archive ? archive with { Keys = KeysFor(loaded.ValueOf(ArchiveSection.Url.Key)) } : null;

    /// <summary>The cluster's next settings, with the archive that this node's files name. Null if it has one, or they name none.</summary>
    public StoredSettings? WithOwnArchive()
    {
        var stored = Stored;
        if (stored.Values.GetValueOrDefault(ArchiveSection.Url.Key) != "" || Own.Settings.Archive is null) return null;
        var given = SettingScopes.Stored.Where(key => key.StartsWith("cluster.archive.", StringComparison.Ordinal) && Own.IsGiven(key));
        return stored.With(given.ToDictionary(key => key, Own.ValueOf));
    }

    /// <summary>Whether the node would run with the same values in that cluster.</summary>
    /// <exception cref="SettingsException">It could not run there.</exception>
    public bool Fit(StoredSettings stored)
    {
        var there = stored.ApplyTo(Own);
        return SettingScopes.Stored.All(key => there.ValueOf(key) == InForce.ValueOf(key));
    }

    private string? Given(Setting<string> setting) => InForce.ValueOf(setting.Key) is [_, ..] value ? value : null;
}
