using System.Text;
using System.Text.Json.Serialization;
using Cluster.Server.Settings;
using Cluster.Server.Users;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>Commits a change in the meta shard. Returns a RESP error, or how many users it has deleted.</summary>
internal delegate Task<(string? Error, int Deleted)> SharedCommit(SharedChange change);

/// <summary>What one command changes in the <see cref="SharedDocument"/>, all or nothing. It travels to the meta leader as JSON.</summary>
internal sealed record SharedChange
{
    /// <summary>Rises with each change that a node sends.</summary>
    public long Stamp { get; init; }

    public UserChange? User { get; init; }

    public string[] Deleted { get; init; } = [];

    public Dictionary<string, string> Settings { get; init; } = [];

    /// <inheritdoc cref="SharedDocument.Fallback"/>
    public string? Fallback { get; init; }

    /// <summary>Refused unless it is the next revision.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StoredSettings? Config { get; init; }

    /// <summary>Only from nodes of level 10. Lines by name; a user that the cluster keeps already stays as it is.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Dictionary<string, string>? NewUsers { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeysChange? Keys { get; init; }
}

/// <summary>Refused unless it is the next revision, and its sender has known of every member (M61).</summary>
internal sealed record KeysChange(KeyState State, Guid[] Members);

/// <param name="Start">The line that the rules apply to if the cluster does not keep that user yet.</param>
internal sealed record UserChange(string Name, string[] Rules, string? Start, bool StartsWithAllChannels)
{
    /// <summary>Passwords leave the node only as hashes.</summary>
    public static UserChange Of(AccessControl access, string name, IEnumerable<string> rules) =>
        new(name, [.. rules.Select(Hashed)], access.Unshared(name)?.ToString(), access.StartsWithAllChannels);

    private static string Hashed(string rule) =>
        rule is ['>' or '<', .. var password] ? (rule[0] == '>' ? "#" : "!") + UserRules.HashOf(Encoding.Latin1.GetBytes(password)) : rule;
}
