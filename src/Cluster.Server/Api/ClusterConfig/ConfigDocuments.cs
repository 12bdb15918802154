namespace Cluster.Server.Api.ClusterConfig;

/// <summary>The settings that belong to the cluster, and its users.</summary>
/// <param name="Defaults">The cluster's set. Without one, the values are those of the node that has answered.</param>
/// <param name="Users">Only for a caller with all rights.</param>
internal sealed record ConfigDocument(string Defaults, ConfigDocument.SettingRow[] Settings, ConfigDocument.UserRow[]? Users = null)
{
    /// <summary>The recommended connection strings, by client. They lack the credentials.</summary>
    public IReadOnlyDictionary<string, string> Connections { get; init; } = new Dictionary<string, string>();

    /// <summary>What the values of the parameter `with` would do to writes. Absent without it.</summary>
    public string[]? Warnings { get; init; }

    /// <summary>The nodes whose values are unknown. Absent if there are none.</summary>
    public string[]? Silent { get; init; }

    /// <param name="Differing">The nodes that act on another value. Under a set, they take this one at their next start.</param>
    /// <param name="ChangedBy">The command, unless it is `cluster config set`.</param>
    public sealed record SettingRow(string Key, string Value, string Default, string[] Differing, string? ChangedBy = null);

    /// <param name="Passwords">How many it has.</param>
    /// <param name="Rules">Without the passwords' hashes.</param>
    public sealed record UserRow(string Name, bool IsOn, bool NeedsPassword, int Passwords, string Rules);
}

/// <summary>What a cluster's adoption of a set of defaults changes.</summary>
/// <param name="Users">Those that the cluster stores from now on, unless it keeps users of these names already.</param>
internal sealed record AdoptionDocument(string Defaults, AdoptionDocument.ChangeRow[] Changes, string[] Users)
{
    /// <param name="Nodes">Those that have <paramref name="From"/>.</param>
    public sealed record ChangeRow(string Key, string From, string To, string[] Nodes);
}
