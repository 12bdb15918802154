using System.Collections.Immutable;
using Akka.Configuration;
using Cluster.Commands.SortedSets;
using Cluster.Server.Settings.Hocon;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The loaded configuration.</summary>
/// <param name="AkkaConfig">The ActorSystem's configuration. It omits the seed nodes, because the node decides when to join.</param>
/// <param name="Warnings">One line each, for the log.</param>
internal sealed record LoadedSettings(ClusterSettings Settings, Config AkkaConfig, ImmutableArray<string> Warnings)
{
    /// <summary>What the user has given, with the highest priority first.</summary>
    internal IReadOnlyList<ConfigLayer> Layers { get; init; } = [];

    /// <inheritdoc cref="SettingsReader.Values"/>
    internal IReadOnlyDictionary<string, string> Values { private get; init; } = new Dictionary<string, string>();

    /// <summary>The key must be one that a node reads. Its value may be a secret.</summary>
    internal string ValueOf(string key) => Values[key];

    internal bool IsGiven(string key) => Layers.Any(layer => layer.Config.HasPath(key));
}

/// <summary>Merges the layers, validates every key and reads the settings.</summary>
internal static class SettingsLoader
{
    private const string TrustedRootsKey = "akka.remote.dot-netty.tcp.ssl.trusted-roots-path";

    /// <summary>Cannot be overridden: stored data is unreadable without these bindings.</summary>
    private const string StoredFormats = """
        akka.actor.serializers.cluster-slots = "Cluster.Actors.Slots.SlotSerializer, Cluster.Actors"
        akka.actor.serialization-bindings."Cluster.Shards.Slots.ISlotPayload, Cluster.Shards" = cluster-slots
        """;

    /// <param name="files">Later ones override earlier ones.</param>
    /// <param name="definitions">`key=value`; they override the files, and later ones earlier ones.</param>
    /// <param name="dataDir">Overrides all of them.</param>
    /// <exception cref="SettingsException">With one line for the operator.</exception>
    public static LoadedSettings Load(IReadOnlyList<string> files, IReadOnlyList<string> definitions, string? dataDir) =>
        Load(LayersOf(files, definitions, dataDir));

    internal static Config Reference { get; } = HoconParser.Parse(ReferenceFile.Text());

    /// <summary>The highest priority comes first.</summary>
    internal static List<ConfigLayer> LayersOf(IReadOnlyList<string> files, IReadOnlyList<string> definitions, string? dataDir)
    {
        var layers = new List<ConfigLayer>();
        if (dataDir is not null) layers.Add(new ConfigLayer("--data", Definition.OfText(NodeSection.DataDir.Key, dataDir)));
        layers.AddRange(definitions.Select(Definition.Parse).Reverse());
        layers.AddRange(files.Select(ConfigLayer.FromFile).Reverse());
        return layers;
    }

    /// <summary>Reads single values before the settings are complete.</summary>
    internal static SettingsReader Peek(IReadOnlyList<ConfigLayer> layers) => new(Merge(layers).SafeWithFallback(Reference), layers);

    internal static LoadedSettings Load(IReadOnlyList<ConfigLayer> layers) => Load(layers, out _);

    internal static LoadedSettings Load(IReadOnlyList<ConfigLayer> layers, out IReadOnlySet<string> keysRead)
    {
        var warnings = layers.SelectMany(layer => layer.Warnings).ToList();
        foreach (var layer in layers) CheckKeys(layer, warnings);

        var given = Merge(layers);
        var reader = new SettingsReader(given.SafeWithFallback(Reference), layers) { Warnings = warnings };
        PathRules.Check(reader);
        var settings = SettingsResolver.Resolve(reader);
        var merged = AkkaOverrides.Apply(given, layers, reader, settings.EnableSsl);
        PersistenceRules.Check(reader, settings.DataDir);
        keysRead = reader.KeysRead;
        reader.Locating(() => SettingsRules.Check(settings, warnings));
        if (settings.Archive?.Address.Doubt is { } doubt) warnings.Add($"cluster.archive.url {doubt}");
        var hidden = SettingTable.All.Where(setting => setting.Type.Secrecy != Secrecy.None);
        var akka = HoconParser.Parse($"""
            {StoredFormats}
            {SettingsResolver.SeedNodesKey} = []
            {string.Join('\n', hidden.Select(setting => $"{setting.Key} = {setting.Default}"))}
            {SettingsResolver.EnableSslKey} = {(settings.EnableSsl ? "on" : "off")}
            """).WithFallback(PersistenceFolders(merged, settings.DataDir)).WithFallback(merged);
        if (settings.Authority is { } authority) akka = akka.WithFallback(Definition.OfText(TrustedRootsKey, authority.Certificates));
        // Flatten to one tree: Akka would re-merge a chain of fallbacks for every section it reads.
        return new LoadedSettings(settings, akka.Root.ToConfig(), [.. warnings]) { Layers = layers, Values = reader.Values };
    }

    private static Config Merge(IEnumerable<ConfigLayer> layers) =>
        layers.Aggregate(Config.Empty, (higher, layer) => higher.SafeWithFallback(layer.Config));

    /// <summary>The default folders of the node's persistence plugins.</summary>
    private static Config PersistenceFolders(Config merged, string dataDir)
    {
        var folders = Config.Empty;
        foreach (string plugin in (string[])["journal", "snapshot-store"])
        {
            string key = $"cluster.persistence.{plugin}.folder";
            if (merged.GetString(key, "").Length > 0) continue;
            folders = folders.SafeWithFallback(Definition.OfText(key, Path.Combine(dataDir, "persistence", plugin)));
        }

        return folders;
    }

    private static void CheckKeys(ConfigLayer layer, List<string> warnings)
    {
        foreach (string path in KeyPaths.Of(layer.Config))
        {
            if (layer.IsFile && layer.Config.GetValue(path) is SourceValue { Doubt: { } doubt })
                warnings.Add(Located($"the value of {path} {doubt}"));
            if (path.StartsWith("akka.", StringComparison.Ordinal))
            {
                if (!Reference.HasPath(path) && !AkkaKeys.IsKnown(path))
                    warnings.Add(Located($"{path} is not a known key; the nearest is {AkkaKeys.Nearest(path)}"));
                continue;
            }

            if (Known.Contains(path)) continue;
            if (RetiredKeys.Contain(path))
            {
                var given = layer.Config.GetValue(path);
                if (!given.IsString() || !RetiredKeys.Holds(path, given.GetString()))
                    warnings.Add(Located($"{path} no longer has an effect"));
                continue;
            }

            if (Known.FirstOrDefault(known => known.StartsWith(path + ".", StringComparison.Ordinal)) is { } child)
                throw new SettingsException(Located($"{path} is a group of keys, such as {child}, and cannot have a value"));
            string meant = Known.Contains("cluster." + path) ? "cluster." + path : EditDistance.Nearest(path, Known);
            throw new SettingsException(Located($"unknown key {path}; did you mean {meant}?"));

            string Located(string problem) => $"{layer.Origin}: {problem}{layer.LineOf(path)}";
        }
    }

    private static readonly SortedSet<string> Known = new(SettingTable.All.Select(setting => setting.Key), StringComparer.Ordinal);
}
