using System.Collections;
using System.Globalization;
using System.Reflection;
using Cluster.Actors.Peers.Security;
using Cluster.Node.Configuration;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Tests.Settings;

/// <summary>All that a node makes of some definitions, as one line of text.</summary>
internal static class SettingOutcome
{
    private const BindingFlags Properties = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The record has these under the names of properties.</summary>
    private static readonly Dictionary<string, Setting> WithoutProperty = new()
    {
        ["CommandTimeLimit"] = ReplicationSection.CommandTimeLimit,
        ["KeepRetiredShards"] = ReplicationSection.KeepRetiredShards,
        ["DrainKeepsCopies"] = ReplicationSection.DrainKeepsCopies,
        ["SteersClients"] = RespSection.SteerClients,
        ["DiskCheckInterval"] = ReplicationSection.DiskCheckInterval,
        ["RefusesLateSlots"] = StorageSection.RefusesLateSlots,
        ["CacheSize"] = ResourceSection.CacheSize,
        ["ReportsHeap"] = RoutingSection.ReportsHeap,
        ["FeedsWholeStrings"] = StorageSection.FeedsWholeStrings,
        ["AllDatabases"] = StorageSection.AllDatabases,
        ["FirstUsers"] = RespSection.FirstUsers,
        ["RespAcceptsSecret"] = RespSection.AcceptSecret,
        ["RespReadOnly"] = RespSection.ReadOnly,
        ["SentinelPort"] = RespSection.SentinelPort,
        ["SentinelMasterName"] = RespSection.SentinelMasterName,
        ["HttpAnonymousWrites"] = HttpSection.AnonymousWrites,
    };

    private static readonly Dictionary<string, string> Usual = FieldsOf(SettingsLoader.Load([], [], null).Settings);

    /// <summary>A property of the settings when nothing is given.</summary>
    public static string OfField(string path) => Usual[path];

    /// <summary>The key need not exist.</summary>
    public static string OfScope(string key)
    {
        (string Name, bool Holds)[] traits =
        [
            ("node", SettingScopes.BelongsToNode(key)), ("stored", SettingScopes.Stored.Contains(key)),
            ("founding", SettingScopes.Founding.Contains(key)), ("in token", SettingScopes.ArchiveCredentials.Contains(key)),
            ("literal", Definition.Parse($"{key}=text").Credential is not null),
            ($"changed by {SettingScopes.OtherCommandFor(key)}", SettingScopes.OtherCommandFor(key) is not null),
        ];
        return string.Join(", ", traits.Where(trait => trait.Holds).Select(trait => trait.Name).DefaultIfEmpty("unknown"));
    }

    /// <summary>The error; or the first key's spelling, its value for Akka.NET, the properties that change, and the warnings.</summary>
    /// <param name="fields">Other properties are left out.</param>
    public static string OfDefinitions(string[] definitions, IReadOnlySet<string> fields)
    {
        try
        {
            var loaded = SettingsLoader.Load([], definitions, null);
            string key = definitions[0].Split('=')[0];
            var forAkka = loaded.AkkaConfig.GetValue(key);
            string shown = forAkka.IsString() ? forAkka.GetString() : $"{forAkka.GetStringList().Count} items";
            var changes = FieldsOf(loaded.Settings)
                .Where(field => fields.Contains(field.Key) && Usual.GetValueOrDefault(field.Key) != field.Value)
                .Select(field => $"{field.Key}={field.Value}").Order(StringComparer.Ordinal);
            return Portable(string.Join(" | ", [loaded.ValueOf(key), shown, string.Join(' ', changes), .. loaded.Warnings]));
        }
        catch (SettingsException e)
        {
            return Portable($"refused: {e.Message}");
        }
    }

    private static string Portable(string text) =>
        text.Replace(Environment.CurrentDirectory, "$PWD", StringComparison.Ordinal).Replace("\t", @"\t", StringComparison.Ordinal);

    private static Dictionary<string, string> FieldsOf(ClusterSettings settings)
    {
        var fields = new Dictionary<string, string>();
        AddProperties(fields, "", settings);
        foreach (var (name, setting) in WithoutProperty) Add(fields, name, settings.Values[setting]);
        return fields;
    }

    private static void AddProperties(Dictionary<string, string> fields, string prefix, object owner)
    {
        foreach (var property in owner.GetType().GetProperties(Properties))
        {
            if (property.Name is not ("EqualityContract" or nameof(ClusterSettings.Values) or nameof(ClusterSettings.WithoutProperty)))
                Add(fields, prefix + property.Name, property.GetValue(owner));
        }
    }

    private static void Add(Dictionary<string, string> fields, string path, object? value)
    {
        // Of these types, only a record has its whole state in properties.
        if (value?.GetType().GetMethod("<Clone>$") is not null) AddProperties(fields, path + ".", value);
        else fields[path] = Portable(TextOf(value));
    }

    private static string TextOf(object? value) => value switch
    {
        null => "null",
        string text => text,
        SharedSecrets secrets => TextOf(secrets.Hashes.Select(hash => hash[..8])),
        IEnumerable items => $"[{string.Join(',', items.Cast<object>().Select(TextOf))}]",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };
}
