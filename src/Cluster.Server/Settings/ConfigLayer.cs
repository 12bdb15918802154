using Akka.Configuration;
using Cluster.Server.Settings.Hocon;

namespace Cluster.Server.Settings;

/// <summary>One source of settings and its name in messages: a file name or "-D key".</summary>
internal sealed record ConfigLayer(string Origin, Config Config)
{
    /// <summary>The raw value of a -D that sets a password or secret. It bypasses HOCON.</summary>
    public string? Credential { get; init; }

    public bool IsFile { get; private init; }

    /// <inheritdoc cref="HoconFiles.Pipe"/>
    public string? Pipe { get; private init; }

    public IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>Returns " (line 3)" for a key from a file, otherwise an empty string.</summary>
    public string LineOf(string key) => IsFile && Config.GetValue(key) is SourceValue value ? $" ({value.Line})" : "";

    public ConfigLayer Without(HashSet<string> keys) => Config.IsEmpty ? this : this with { Config = KeyPaths.Without(Config, keys) };

    public static ConfigLayer FromFile(string path)
    {
        var files = new HoconFiles(path);
        return new ConfigLayer(path, Parse(files.Read(path), path, files)) { IsFile = true, Pipe = files.Pipe, Warnings = files.Warnings };
    }

    public static Config Parse(string text, string origin, HoconFiles? files = null)
    {
        try
        {
            return HoconParser.Parse(text, files);
        }
        catch (FormatException e)
        {
            throw new SettingsException($"{origin}: {e.Message}", e);
        }
    }
}
