using Cluster.ObjectStores.Stores;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>What a node's files say, what it runs with, and what its cluster stores now. Thread-safe.</summary>
internal sealed class NodeSettings
{
    private volatile StoredSettings _stored;
    private volatile StoreKeys? _rotated;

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

    /// <summary>The archive's credentials in force, by their keys. Those that the node lacks are left out.</summary>
    public Dictionary<string, string> ArchiveCredentials
    {
        get
        {
            var (access, secret) = (ArchiveSection.AccessKey.Key, ArchiveSection.SecretKey.Key);
            var keys = _rotated ?? new(InForce.ValueOf(access), InForce.ValueOf(secret));
            var both = new Dictionary<string, string> { [access] = keys.AccessKey ?? "", [secret] = keys.SecretKey ?? "" };
            return both.Where(setting => setting.Value.Length > 0).ToDictionary();
        }
    }

    /// <summary>They replace those of the node's files.</summary>
    public void UseArchiveCredentials(StoreKeys keys)
    {
        _rotated = keys;
        InForce.Settings.Archive?.Keys = keys;
    }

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
}
