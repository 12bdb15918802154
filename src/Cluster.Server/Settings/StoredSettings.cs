using System.Text.Json.Serialization;
using Akka.Configuration;
using Cluster.Commands.Keys;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The settings that a cluster stores for all its nodes (docs/formats/shared-config.md).</summary>
/// <param name="Revision">Rises with each change, so that none is applied to values that it was not checked with.</param>
/// <param name="Values">By key, as <see cref="SettingsReader.Values"/> has them.</param>
internal sealed record StoredSettings(long Revision, IReadOnlyDictionary<string, string> Values)
{
    private const string Origin = "the cluster's settings";

    /// <summary>It says that the founders have stored every setting. Release 0.6.0 needs it with this value.</summary>
    public const string CompleteKey = "cluster.defaults", CompleteValue = "0.5";

    /// <summary>Those of a cluster whose founders stored none. Each of its nodes follows its own files.</summary>
    public static readonly StoredSettings None = new(0, new Dictionary<string, string>());

    /// <summary>
    /// The defaults of such a cluster, where today's would do harm. Its clients expect a Redis Cluster. Its object store may delete by
    /// age, which destroys the shared parts of layered snapshots. And no user may gain a right on HTTP.
    /// </summary>
    private static readonly ConfigLayer Unstored = LayerOf(new Dictionary<string, string>
    {
        ["cluster.identity"] = "cluster",
        ["cluster.archive.layered-snapshots"] = "off",
        ["cluster.http.require-credentials"] = "off",
    });

    /// <summary>The cluster stores every setting, so a node needs no file of its own.</summary>
    [JsonIgnore]
    public bool AreKept => Values.ContainsKey(CompleteKey);

    /// <summary>What a cluster stores that takes its settings from this node.</summary>
    public static StoredSettings Of(LoadedSettings loaded) =>
        None.With(new Dictionary<string, string>(SettingScopes.Stored.ToDictionary(key => key, loaded.ValueOf))
        {
            [CompleteKey] = CompleteValue,
        });

    /// <summary>The node's own settings, with some replaced.</summary>
    /// <exception cref="SettingsException">A value is invalid, or does not fit the others.</exception>
    public static LoadedSettings Override(LoadedSettings own, IReadOnlyDictionary<string, string> values) =>
        SettingsLoader.Load([LayerOf(values), .. own.Layers]);

    /// <summary>The next revision. Equal values give equal text.</summary>
    public StoredSettings With(IReadOnlyDictionary<string, string> changes)
    {
        var values = new SortedDictionary<string, string>(Values.ToDictionary(), StringComparer.Ordinal);
        foreach (var (key, value) in changes) values[key] = value;
        return new(Revision + 1, values);
    }

    /// <summary>
    /// The same for a restored cluster. It may be a trial, which must neither write to the archive nor expire it. Its node may have no
    /// certificate, so HTTP needs TLS there only if the client port does.
    /// </summary>
    public StoredSettings ForRestoredCluster()
    {
        const string TlsKey = "cluster.http.require-tls";
        var changes = new Dictionary<string, string> { ["cluster.archive.url"] = "", ["cluster.archive.replaces"] = "[]" };
        if (Values.GetValueOrDefault(TlsKey) == "on") changes[TlsKey] = "auto";
        return With(changes);
    }

    /// <summary>What a node of this cluster runs with: a stored value, or else that of its files, or else the default (M46).</summary>
    /// <exception cref="SettingsException">The cluster's settings do not fit those of the node.</exception>
    public LoadedSettings ApplyTo(LoadedSettings own)
    {
        var known = Values.Where(setting => SettingScopes.Stored.Contains(setting.Key)).ToDictionary();
        // A file could lower it, or differ between the nodes, and so hide keys.
        known.TryAdd(RespSection.Databases.Key, $"{Databases.Usual}");
        HashSet<string> overridden = AreKept ? [.. known.Keys, "cluster.shards"] : [.. known.Keys];
        return SettingsLoader.Load([LayerOf(known), .. own.Layers.Select(layer => layer.Without(overridden)), Unstored]);
    }

    private static ConfigLayer LayerOf(IReadOnlyDictionary<string, string> values) => new(
        Origin,
        values.Count == 0 ? Config.Empty : ConfigLayer.Parse(Definition.FileOf(values), Origin));
}
