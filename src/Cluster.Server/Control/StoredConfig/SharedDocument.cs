using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Commands.Keys;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>The users and settings that the cluster keeps (docs/formats/shared-config.md). Texts hold one character per byte.</summary>
internal sealed class SharedDocument
{
    /// <summary>In <see cref="Settings"/>.</summary>
    public const string DatabasesName = "databases";

    /// <summary>Every topology record holds all of it.</summary>
    public const int BytesMax = 512 << 10;

    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>A node's last change, and how many users that has deleted.</summary>
    public sealed record Receipt(long Stamp, int Deleted);

    /// <summary>Their lines in ACL LIST, by name.</summary>
    public Dictionary<string, string> Users { get; init; } = [];

    /// <summary>By name. A space and a second word follow it if the value sets only a part.</summary>
    public Dictionary<string, string> Settings { get; init; } = [];

    /// <summary>The line of `default` for nodes whose own configuration leaves that user unprotected.</summary>
    public string? Fallback { get; set; }

    /// <summary>Null while the cluster stores none. Its texts are Unicode.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StoredSettings? Config { get; set; }

    /// <summary>Null before the first rotation or reminder.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyState? Keys { get; set; }

    public Dictionary<Guid, Receipt> Receipts { get; init; } = [];

    public static SharedDocument Read(SharedConfig? stored) =>
        stored is null ? new() : JsonSerializer.Deserialize<SharedDocument>(stored.Json, Json)!;

    public static StoredSettings SettingsOf(TopologyContent topology) => Read(topology.SharedConfig).Config ?? StoredSettings.None;

    /// <summary>By what the cluster stores. A cluster that stores no `default` leaves that user to the files.</summary>
    [JsonIgnore]
    public bool NeedsNoPassword =>
        Users.GetValueOrDefault(AccessControl.DefaultName) is not { } line || UserEditor.Parse(line) is { IsOpen: true };

    /// <summary>That of a new cluster. Equal users and settings give equal text.</summary>
    public static SharedConfig Founding(StoredSettings settings, IEnumerable<UserRules> users) =>
        new SharedDocument { Config = settings, Users = LinesOf(users) }.Write();

    /// <summary>Names the users and settings in which two founders differ. It shows no value, because some are secret.</summary>
    public IEnumerable<string> DifferencesTo(SharedDocument other)
    {
        var users = Differing(Users, other.Users).Select(user => $"the user {user.Key}");
        var settings = Differing((Config ?? StoredSettings.None).Values, (other.Config ?? StoredSettings.None).Values);
        return users.Concat(settings.Select(setting => setting.Key));
    }

    /// <summary>Ordered by key. A value is null on the side that lacks the key.</summary>
    public static IEnumerable<(string Key, string? One, string? Other)> Differing(
        IReadOnlyDictionary<string, string> one, IReadOnlyDictionary<string, string> other) =>
        from key in one.Keys.Union(other.Keys).Order(StringComparer.Ordinal)
        let pair = (Key: key, One: one.GetValueOrDefault(key), Other: other.GetValueOrDefault(key))
        where pair.One != pair.Other
        select pair;

    private static Dictionary<string, string> LinesOf(IEnumerable<UserRules> users) =>
        users.OrderBy(user => user.Name, StringComparer.Ordinal).ToDictionary(user => user.Name, user => user.ToString());

    public static SharedConfig ForRestoredCluster(SharedConfig archived) => ForRestoredCluster(archived, newest: null);

    /// <param name="newest">That of the archive's last state, if an earlier one is restored. It knows of later rotations (M65).</param>
    public static SharedConfig ForRestoredCluster(SharedConfig archived, SharedDocument? newest)
    {
        var document = Read(archived);
        var keys = (newest ?? document).Keys?.ForRestoredCluster();
        if (document.Config is null && keys is null) return archived;
        document.Config = document.Config?.ForRestoredCluster();
        document.Keys = keys;
        return document.Write();
    }

    public static SharedConfig Encode(SharedChange change) => new(JsonSerializer.Serialize(change, Json));

    /// <summary>
    /// Runs on the meta leader, one change after the other, so none overwrites another (M13). It never reports "no change": only a new
    /// record proves to the sender that its topology is the newest.
    /// </summary>
    public static (string Error, TopologyContent? Changed) Edit(TopologyContent content, Guid sender, SharedConfig encoded)
    {
        var (document, change) = (Read(content.SharedConfig), JsonSerializer.Deserialize<SharedChange>(encoded.Json, Json)!);
        if (document.Receipts.GetValueOrDefault(sender)?.Stamp >= change.Stamp) return ("", content);
        if (change.User is { } user && document.Set(user) is { } error) return (error.Reply, null);
        if (change.Config is { } config && config.Revision != (document.Config?.Revision ?? 0) + 1)
            return ("ERR the cluster's settings have changed meanwhile: look at them, and repeat the command", null);
        if (change.Keys is { } keys && !document.IsFollowedBy(keys, content))
            return ("ERR the cluster's keys or members have changed meanwhile: repeat the command", null);
        if (change.Settings.TryGetValue(DatabasesName, out string? count) && int.Parse(count) < document.CountDatabases())
            return ($"ERR the cluster has {document.CountDatabases()} databases. Fewer could hide keys, so the number only grows", null);
        document.Config = change.Config ?? document.Config;
        document.Keys = change.Keys?.State ?? document.Keys;
        foreach (var (name, line) in change.NewUsers ?? []) document.Users.TryAdd(name, line);
        foreach (var (name, value) in change.Settings) document.Settings[name] = value;
        document.Fallback = change.Fallback ?? document.Fallback;
        foreach (var gone in document.Receipts.Keys.Where(node => content.Find(node) is null)) document.Receipts.Remove(gone);
        document.Receipts[sender] = new Receipt(change.Stamp, change.Deleted.Count(document.Users.Remove));
        var changed = document.Write();
        bool mayGrow = change.User is not null || change.Settings.Count > 0 || change.Config is not null;
        return mayGrow && Encoding.UTF8.GetByteCount(changed.Json) > BytesMax
            ? ($"ERR the users and settings of a cluster have at most {BytesMax} bytes", null)
            : ("", content with { SharedConfig = changed });
    }

    private SharedConfig Write() => new(JsonSerializer.Serialize(this, Json));

    private int CountDatabases() =>
        (Settings.GetValueOrDefault(DatabasesName) ?? Config?.Values.GetValueOrDefault(RespSection.Databases.Key)) is { } count
            ? int.Parse(count)
            : Databases.Usual;

    private bool IsFollowedBy(KeysChange change, TopologyContent content) =>
        change.State.Revision == (Keys?.Revision ?? 0) + 1 && content.Nodes.All(node => change.Members.Contains(node.Id));

    private RuleError? Set(UserChange change)
    {
        string? before = Users.GetValueOrDefault(change.Name) ?? change.Start;
        var current = before is null ? null : UserEditor.Parse(before);
        if (before is not null && current is null) return new RuleError(null, "the user has a rule that the meta leader's release lacks");
        var editor = new UserEditor(change.Name, current, change.StartsWithAllChannels);
        if (editor.Apply(change.Rules) is { } error) return error;
        string line = editor.Result.ToString();
        if (UserEditor.Parse(line)?.ToString() != line)
            return new RuleError(null, $"a stored user has at most {UserEditor.RulesMax} rules, and none in a selector ends with ')'");
        Users[change.Name] = line;
        return null;
    }
}
