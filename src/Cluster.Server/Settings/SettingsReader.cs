using System.Globalization;
using Akka.Configuration;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>Reads typed values, reports the origin of invalid ones, and tracks which keys were read.</summary>
internal sealed class SettingsReader(Config merged, IReadOnlyList<ConfigLayer> layers)
{
    public HashSet<string> KeysRead { get; } = new(StringComparer.Ordinal);

    /// <summary>What was read, in one spelling for each value: 1000ms and 1s are equal here. -D takes these texts.</summary>
    public Dictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    /// <summary>One line each, for the log.</summary>
    public List<string> Warnings { get; init; } = [];

    /// <summary>The values that <see cref="Get(Setting)"/> has parsed.</summary>
    public Dictionary<Setting, object?> Parsed { get; } = [];

    public T Get<T>(Setting<T> setting) => (T)Get((Setting)setting)!;

    /// <summary>Parses the value once, so each warning is given once.</summary>
    public object? Get(Setting setting)
    {
        if (!Parsed.TryGetValue(setting, out object? value)) Parsed[setting] = value = setting.Parse(this);
        return value;
    }

    public bool Has(string key) => merged.HasPath(key);

    /// <summary>It is not left to reference.conf.</summary>
    public bool IsGiven(string key) => layers.Any(layer => layer.Config.HasPath(key));

    public bool IsNull(string key) => merged.GetValue(key) is { } value && value.IsString() && value.GetString() is null;

    public bool IsList(string key) => merged.HasPath(key) && merged.GetValue(key) is { } value && !value.IsString() && !value.IsObject();

    public bool HasSection(string path) => merged.HasPath(path) && merged.GetValue(path).IsObject();

    public string Text(string key)
    {
        KeysRead.Add(key);
        if (layers.FirstOrDefault(layer => layer.Config.HasPath(key))?.Credential is { } credential) return Values[key] = credential;
        var value = merged.HasPath(key) ? merged.GetValue(key) : null;
        if (value is null || !value.IsString()) throw Wrong(key, "a string");

        // Akka reads a quoted "null" as null. Such a password must not disable authentication.
        return Values[key] = value.GetString() ?? throw Wrong(key, "a string other than null");
    }

    public int Integer(string key, int min, int max)
    {
        string text = Text(key);
        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value) && value >= min && value <= max)
            return Spelled(key, value, value.ToString(CultureInfo.InvariantCulture));
        throw Wrong(key, $"a whole number from {min} to {max}");
    }

    public int Port(string key) => Integer(key, 0, 65535);

    public bool Switch(string key) => Text(key) switch
    {
        "on" or "true" => Spelled(key, true, "on"),
        "off" or "false" => Spelled(key, false, "off"),
        _ => throw Wrong(key, "on or off"),
    };

    /// <summary>Null for auto.</summary>
    public bool? SwitchOrAuto(string key) => Text(key) switch
    {
        "auto" => null,
        "on" or "true" or "off" or "false" => Switch(key),
        _ => throw Wrong(key, "on or off, or auto"),
    };

    /// <summary>Notes the one spelling of a value, and returns the value.</summary>
    public T Spelled<T>(string key, T value, string text)
    {
        Values[key] = text;
        return value;
    }

    /// <param name="isMistake">Judges a value without a unit.</param>
    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max, Func<TimeSpan, bool>? isMistake = null)
    {
        string text = Text(key);
        if (Quantities.Duration(text) is { } value)
        {
            bool isBare = char.IsAsciiDigit(text[^1]) && value > TimeSpan.Zero;
            if (isBare && isMistake?.Invoke(value) == true)
                throw Wrong(key, "a duration with a unit, such as 30s, 10m, 12h or 7d (a number alone means milliseconds)");
            if (isBare) Warnings.Add($"{key} has no unit and is read as milliseconds: {Show(value)}");
            if (value >= min && value <= max) return Spelled(key, value, Quantities.TextOf(value));
        }

        throw Wrong(key, $"a duration from {Show(min)} to {Show(max)}, in ms, s, m, h or d");
    }

    public long Size(string key, long min, long max)
    {
        if (Quantities.Size(Text(key)) is { } value && value >= min && value <= max) return Spelled(key, value, Quantities.TextOf(value));
        throw Wrong(key, $"a size from {min} to {max} bytes, as a whole number of bytes, KiB, MiB or GiB");
    }

    public T Choice<T>(string key, params (string Name, T Value)[] choices)
    {
        string text = Text(key);
        foreach (var (name, value) in choices)
            if (name == text) return value;
        throw Wrong(key, string.Join(" or ", choices.Select(choice => choice.Name)));
    }

    public IReadOnlyList<string> TextList(string key, string expected)
    {
        KeysRead.Add(key);
        var value = merged.HasPath(key) ? merged.GetValue(key) : null;
        if (value is null || value.IsString() || value.IsObject()) throw Wrong(key, expected);
        IReadOnlyList<string> list = [.. value.GetStringList().Select(text => text ?? "")];
        return Spelled(key, list, Definition.ListOf(list.Order(StringComparer.Ordinal)));
    }

    public SettingsException Wrong(string key, string expected)
    {
        string shown = "nothing";
        if (merged.HasPath(key) && merged.GetValue(key) is { } value)
            shown = value.IsString() ? value.GetString() is { } text ? $"'{text}'" : "null" : value.IsObject() ? "an object" : "a list";
        string? line = layers.FirstOrDefault(layer => layer.Config.HasPath(key))?.LineOf(key);
        shown = shown.Replace("\t", @"\t").Replace("\n", @"\n").Replace("\r", @"\r");
        return new SettingsException($"{Origin(key)}{key}: expected {expected}, got {shown}{line}");
    }

    /// <summary>Quotes neither the value nor its line, which may hold a credential.</summary>
    public SettingsException WrongSecret(string key, string expected) => new($"{Origin(key)}{key}: expected {expected}");

    /// <summary>Adds file and line to an error of <paramref name="check"/>, if that has a key.</summary>
    public void Locating(Action check)
    {
        try
        {
            check();
        }
        catch (SettingsException e) when (e.Key is { } key
            && layers.FirstOrDefault(layer => layer.Config.HasPath(key))?.LineOf(key) is { Length: > 0 } line)
        {
            throw new SettingsException($"{Origin(key)}{e.Message}{line}", e);
        }
    }

    /// <summary>The message prefix for a key: "FILE: " or "-D ".</summary>
    private string Origin(string key)
    {
        foreach (var layer in layers)
            if (layer.Config.HasPath(key)) return layer.Origin.StartsWith("-D ", StringComparison.Ordinal) ? "-D " : $"{layer.Origin}: ";
        return "";
    }

    private static string Show(TimeSpan time) =>
        time.TotalSeconds >= 1
            ? $"{time.TotalSeconds.ToString(CultureInfo.InvariantCulture)}s"
            : $"{time.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)}ms";
}
