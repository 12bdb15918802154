using System.Globalization;
using Cluster.Server.Settings;
using Cluster.Sqlite.Replication;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Cluster.Sqlite.Daemon.Configuration;

/// <summary>A YAML mapping with typed access. It remembers the keys that were asked for, so that it can name the others.</summary>
internal sealed class YamlSection
{
    private readonly string _file;
    private readonly string _prefix;
    private readonly long _line;
    private readonly Dictionary<string, (long Line, YamlNode Value)> _entries = [];
    private readonly HashSet<string> _known = [];
    private readonly List<YamlSection> _children = [];
    private readonly List<string> _warnings = [];

    public YamlSection(string file, string path, YamlNode? node)
    {
        (_file, _prefix, _line) = (file, path.Length == 0 ? "" : path + ".", node?.Start.Line ?? 1);
        if (node is YamlMappingNode) Merge(node, new HashSet<object>(ReferenceEqualityComparer.Instance));
        else if (!IsNull(node)) throw new SettingsException($"{file}:{_line}: {path}{(path == "" ? "" : ": ")}expected keys with values");
    }

    /// <summary>True also for a key without a value.</summary>
    public bool Mentions(string key) => _entries.ContainsKey(key);

    public bool Has(string key) => Find(key) is not null;

    public bool HasSection(string key) => Find(key) is YamlMappingNode;

    public void Ignore(params string[] keys) => _known.UnionWith(keys);

    public string? Text(string key) => Find(key) is { } node ? TextOf(key, node) : null;

    /// <summary>A list, or one value. An empty item is an empty string.</summary>
    public string[] Texts(string key) =>
        Find(key) is YamlSequenceNode list ? [.. list.Select(item => TextOf(key, item))] : Text(key) is { } text ? [text] : [];

    public T? Parse<T>(string key, string expected, Func<string, T?> parse) =>
        Text(key) is { } text ? parse(text) ?? throw Error(key, $"expected {expected}, got '{text}'") : default;

    public bool? Flag(string key) => Parse<bool?>(key, "true or false", text => text.ToLowerInvariant() switch
    {
        "true" or "yes" or "on" or "y" => true,
        "false" or "no" or "off" or "n" => false,
        _ => null,
    });

    public int? Number(string key) =>
        Parse<int?>(key, "a whole number", text => int.TryParse(text, CultureInfo.InvariantCulture, out int number) ? number : null);

    public TimeSpan? Duration(string key, string min = "1ms", TimeSpan? max = null)
    {
        var value = Parse(key, "a duration such as 500ms, 30s or 1h30m", DurationOf);
        if (value < DurationOf(min)) throw Error(key, $"must be at least {min}");
        return value > max ? throw Error(key, $"must be at most {max.Value.TotalHours}h") : value;

        static TimeSpan? DurationOf(string text) => GoDuration.TryParse(text, out var duration) ? duration : null;
    }

    public YamlSection Section(string key) => Child(key, Find(key));

    public YamlSection[] Sections(string key) => Find(key) switch
    {
        null => [],
        YamlSequenceNode list => [.. list.Select((item, index) => Child($"{key}[{index}]", item))],
        _ => throw Error(key, "expected a list, each item beginning with '- '"),
    };

    public string PathOf(string key) => _prefix + key;

    public SettingsException Error(string key, string reason) => new(Describe(key, reason));

    public string Describe(string key, string reason) =>
        $"{_file}:{(_entries.TryGetValue(key, out var entry) ? entry.Line : _line)}: {PathOf(key)}: {reason}";

    public void Warn(string key, string reason) => _warnings.Add(Describe(key, reason));

    /// <summary>Of this section and all below it.</summary>
    public IEnumerable<string> Warnings() => _warnings.Concat(_children.SelectMany(child => child.Warnings()));

    /// <summary>Of this section and all below it.</summary>
    public IEnumerable<(YamlSection Section, string Key, string? Nearest)> UnknownKeys() => _entries.Keys.Except(_known)
        .Select(key => (this, key, Nearest(key.ToLowerInvariant()))).Concat(_children.SelectMany(child => child.UnknownKeys()));

    private static bool IsNull(YamlNode? node) =>
        node is null or YamlScalarNode { Value: null or "" } or YamlScalarNode { Style: ScalarStyle.Plain, Value: "~" or "null" };

    private string? Nearest(string key) => _known.OrderBy(known => EditDistance.Between(key, known))
        .FirstOrDefault(known => EditDistance.Between(key, known) <= (key.Length + 1) / 3);

    private string TextOf(string key, YamlNode node) =>
        node is YamlScalarNode scalar ? scalar.Value?.Trim() ?? "" : throw Error(key, "expected a single value");

    private YamlNode? Find(string key)
    {
        _known.Add(key);
        return _entries.TryGetValue(key, out var entry) && !IsNull(entry.Value) ? entry.Value : null;
    }

    private YamlSection Child(string name, YamlNode? node)
    {
        _children.Add(new YamlSection(_file, _prefix + name, node));
        return _children[^1];
    }

    /// <summary>A mapping's own keys win over those that its merge key brings.</summary>
    private void Merge(YamlNode node, HashSet<object> seen)
    {
        if (!seen.Add(node)) return;
        if (node is YamlSequenceNode list)
        {
            foreach (var item in list) Merge(item, seen);
            return;
        }

        YamlNode? merged = null;
        foreach (var (key, value) in node as YamlMappingNode ?? throw Error("<<", "expected an alias of keys with values"))
        {
            string name = TextOf("?", key);
            if (name == "<<") merged = value;
            else _entries.TryAdd(name, (key.Start.Line, value));
        }

        if (merged is not null) Merge(merged, seen);
    }
}
