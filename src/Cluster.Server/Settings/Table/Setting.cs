namespace Cluster.Server.Settings.Table;

/// <summary>Who decides a setting (docs/operations/configuration.md).</summary>
internal enum SettingScope
{
    /// <summary>It describes one machine, its addresses, its files or its credentials.</summary>
    OfNode,

    /// <summary>The cluster stores it for all nodes. Where it stores none, each node's files decide. It must be no secret.</summary>
    Stored,

    /// <summary>The cluster reads it when it forms, and keeps it as its layout or its users.</summary>
    Founding,
}

/// <summary>A setting or a group of them.</summary>
/// <param name="text">Its comment in reference.conf, with those line breaks.</param>
internal abstract class SettingEntry(string key, string text)
{
    public string Key => key;

    public string Comment => text;
}

/// <summary>The declaration of one key below `cluster`.</summary>
internal abstract class Setting(string key, string text) : SettingEntry(key, text)
{
    /// <summary>In HOCON.</summary>
    public required string Default { get; init; }

    public required SettingScope Scope { get; init; }

    /// <summary>What changes this setting of the cluster, unless `cluster config set` does.</summary>
    public required string? ChangedBy { get; init; }

    /// <summary>A node that joins with a token gets the value of the node that admits it.</summary>
    public required bool ComesWithToken { get; init; }

    public abstract SettingType Type { get; }

    /// <exception cref="Cluster.Server.Settings.SettingsException">The value is not of its type.</exception>
    public abstract object? Parse(SettingsReader reader);
}

/// <summary>A setting whose value is a <typeparamref name="T"/>.</summary>
internal sealed class Setting<T>(string key, SettingType<T> type, string text) : Setting(key, text)
{
    public override SettingType Type => type;

    public override object? Parse(SettingsReader reader) => type.Read(reader, Key);
}
