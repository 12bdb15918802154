using System.Text.RegularExpressions;
using Akka.Configuration;

namespace Cluster.Node.Configuration;

/// <summary>One source of settings, and what to call it in a message: a file's name, or "-D key".</summary>
internal sealed partial record ConfigLayer(string Origin, Config Config)
{
    /// <summary>Of a -D that sets a password or secret: its text, which HOCON never sees.</summary>
    public string? Credential { get; init; }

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

        // HOCON trims strings, and an empty password means none.
        if (BlankCredential().IsMatch(text)) throw new SettingsException($"{path}: a password or secret of blanks would mean none");
        return new ConfigLayer(path, Parse(text, path));
    }

    [GeneratedRegex("""^[^#/\n]*\b(password|secret)\s*[=:]\s*"[ \t]+["]""", RegexOptions.Multiline)]
    private static partial Regex BlankCredential();

    public static Config Parse(string text, string origin)
    {
        try
        {
            return ConfigurationFactory.ParseString(text, included => throw new SettingsException($"{origin}: include \"{included}\" is not supported; give several --config files"));
        }
        catch (Exception e) when (e is FormatException or ConfigurationException)
        {
            throw new SettingsException($"{origin}: {e.Message}", e);
        }
    }
}
