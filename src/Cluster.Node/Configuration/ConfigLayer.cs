using System.Text.RegularExpressions;
using Akka.Configuration;
using Cluster.Node.Configuration.Hocon;

namespace Cluster.Node.Configuration;

/// <summary>One source of settings and its name in messages: a file name or "-D key".</summary>
internal sealed partial record ConfigLayer(string Origin, Config Config)
{
    /// <summary>The raw value of a -D that sets a password or secret. It bypasses HOCON.</summary>
    public string? Credential { get; init; }

    public bool IsFile { get; private init; }

    /// <summary>Returns " (line 3)" for a key from a file, otherwise an empty string.</summary>
    public string LineOf(string key) => IsFile && Config.GetValue(key) is SourceValue value ? $" (line {value.Line})" : "";

    public static ConfigLayer FromFile(string path)
    {
        string text;
        try
        {
            text = File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentException)
        {
            throw new SettingsException($"{path}: cannot be read: {e.Message}", e);
        }

        if (text.AsSpan(0, Math.Min(2, text.Length)).Contains('\0'))
            throw new SettingsException($"{path}: it looks like UTF-16 without a byte order mark; save it as UTF-8");

        // HOCON trims strings, and an empty password means none.
        if (BlankCredential().IsMatch(text))
            throw new SettingsException($"{path}: a password or secret of only spaces would disable authentication");
        return new ConfigLayer(path, Parse(text, path)) { IsFile = true };
    }

    [GeneratedRegex("""^[^#/\n]*\b(password|secret)\s*[=:]\s*"[ \t]+["]""", RegexOptions.Multiline)]
    private static partial Regex BlankCredential();

    public static Config Parse(string text, string origin)
    {
        try
        {
            return HoconParser.Parse(text);
        }
        catch (FormatException e)
        {
            throw new SettingsException($"{origin}: {e.Message}", e);
        }
    }
}
