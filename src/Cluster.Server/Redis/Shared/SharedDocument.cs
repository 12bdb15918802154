using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cluster.Server.Redis.Access;

namespace Cluster.Server.Redis.Shared;

/// <summary>The users and settings that the cluster keeps (docs/formats/shared-config.md). Texts hold one character per byte.</summary>
internal sealed class SharedDocument
{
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

    public Dictionary<Guid, Receipt> Receipts { get; init; } = [];

    public static SharedDocument Read(SharedConfig? stored) =>
        stored is null ? new() : JsonSerializer.Deserialize<SharedDocument>(stored.Json, Json)!;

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
        foreach (var (name, value) in change.Settings) document.Settings[name] = value;
        document.Fallback = change.Fallback ?? document.Fallback;
        foreach (var gone in document.Receipts.Keys.Where(node => content.Find(node) is null)) document.Receipts.Remove(gone);
        document.Receipts[sender] = new Receipt(change.Stamp, change.Deleted.Count(document.Users.Remove));
        string json = JsonSerializer.Serialize(document, Json);
        return (change.User is not null || change.Settings.Count > 0) && Encoding.UTF8.GetByteCount(json) > BytesMax
            ? ($"ERR the users and settings of a cluster have at most {BytesMax} bytes", null)
            : ("", content with { SharedConfig = new SharedConfig(json) });
    }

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
