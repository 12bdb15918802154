namespace Cluster.Server.Settings.Table;

/// <summary>The settings within one pair of braces, in the order of their declarations.</summary>
internal sealed class SettingGroup(string key = "cluster", string text = "") : SettingEntry(key, text)
{
    private readonly List<SettingEntry> _entries = [];

    public IReadOnlyList<SettingEntry> Entries => _entries;

    /// <summary>With those of its groups.</summary>
    public IEnumerable<Setting> Settings => _entries.SelectMany(entry => entry is SettingGroup group ? group.Settings : [(Setting)entry]);

    /// <param name="name">The last part of the key.</param>
    /// <param name="defaultValue">In HOCON. A founder stores it, so a new default reaches only new clusters.</param>
    public Setting<T> Add<T>(
        string name, string defaultValue, SettingScope scope, SettingType<T> type, string text, bool comesWithToken = false,
        string? changedBy = null)
    {
        var setting = new Setting<T>($"{Key}.{name}", type, text)
        {
            Default = defaultValue,
            Scope = scope,
            ChangedBy = changedBy,
            ComesWithToken = comesWithToken,
        };
        _entries.Add(setting);
        return setting;
    }

    public SettingGroup Group(string name, string text = "")
    {
        var group = new SettingGroup($"{Key}.{name}", text);
        _entries.Add(group);
        return group;
    }
}
