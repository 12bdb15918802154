namespace Cluster.Server.Api.Administration;

/// <summary>The settings that belong to the cluster, and its users.</summary>
/// <param name="Defaults">Empty unless the cluster stores every setting. The others are those of the node that has answered.</param>
/// <param name="Users">Only for a caller with all rights.</param>
internal sealed record ConfigDocument(string Defaults, ConfigDocument.SettingRow[] Settings, ConfigDocument.UserRow[]? Users = null)
{
    /// <summary>The recommended connection strings, by client. They have placeholders for the credentials that they need.</summary>
    public IReadOnlyDictionary<string, string> Connections { get; init; } = new Dictionary<string, string>();

    /// <summary>What the values of the parameter `with` would do to writes. Absent without it.</summary>
    public string[]? Warnings { get; init; }

    /// <summary>The nodes whose values are unknown. Absent if there are none.</summary>
    public string[]? Silent { get; init; }

    /// <param name="Differing">The nodes that act on another value. If this one is stored, they take it at their next start.</param>
    /// <param name="ChangedBy">The command, unless it is `cluster config set`.</param>
    /// <param name="Text">Its explanation in reference.conf.</param>
    public sealed record SettingRow(
        string Key, string Value, string Default, string[] Differing, string? ChangedBy = null, string? Text = null);

    /// <param name="Passwords">How many it has.</param>
    /// <param name="Rules">Without the passwords' hashes.</param>
    public sealed record UserRow(string Name, bool IsOn, bool NeedsPassword, int Passwords, string Rules);
}
