using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Cluster.Server.Settings.Hocon;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>
/// Parses `-D key=value`. A list, object or quoted string is HOCON. Anything else is literal text, so paths, durations and addresses need
/// no quotes. A password or secret is literal unless it is a quoted string or, for clients, a list of quoted strings.
/// </summary>
internal static partial class Definition
{
    public static ConfigLayer Parse(string definition)
    {
        int equals = definition.IndexOf('=');
        if (equals < 0) throw new SettingsException($"-D {definition}: expected key=value");
        string key = definition[..equals].Trim();
        if (!KeyPattern().IsMatch(key)) throw new SettingsException($"-D {definition}: '{key}' is not a key");
        string text = definition[(equals + 1)..];
        string value = text.Trim();
        bool isClients = key == ClientSettings.PasswordKey;
        bool isQuoted = IsCompound(value) && (value[0] == '"' || (isClients && QuotedListPattern().IsMatch(value)));
        if (isQuoted || !IsCredential(key)) return new ConfigLayer($"-D {key}", Of(key, value));
        return new ConfigLayer($"-D {key}", Of(key, "hidden")) { Credential = isClients ? text : value };
    }

    private static bool IsCredential(string key) => SettingTable.Find(key)?.Type.Secrecy == Secrecy.Credential;

    public static Config Of(string key, string value)
    {
        if (IsCompound(value) && TryParse($"{key} = {value}", out var compound)) return compound;
        return OfText(key, value);
    }

    public static Config OfText(string key, string text) => ConfigLayer.Parse($"{key} = {Quote(text)}", $"-D {key}");

    public static string ListOf(IEnumerable<string> texts) => $"[{string.Join(", ", texts.Select(Quote))}]";

    /// <summary>A file with the values that <see cref="SettingsReader.Values"/> has, or that -D takes.</summary>
    public static string FileOf(IEnumerable<KeyValuePair<string, string>> values) => string.Concat(values.Select(setting =>
        $"{setting.Key} = {(IsCompound(setting.Value) ? setting.Value : Quote(setting.Value))}\n"));

    public static string Quote(string text)
    {
        var quoted = new StringBuilder("\"");
        foreach (char c in text)
        {
            if (c is '"' or '\\') quoted.Append('\\').Append(c);
            else if (char.IsControl(c)) quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}");
            else quoted.Append(c);
        }

        return quoted.Append('"').ToString();
    }

    /// <summary>The value is exactly one list, object or quoted string.</summary>
    private static bool IsCompound(string value)
    {
        if (value.Length < 2 || value[0] is not ('[' or '{' or '"')) return false;
        var open = new Stack<char>();
        for (int i = 0; i < value.Length; i++)
        {
            switch (value[i])
            {
                case '"':
                    do
                    {
                        i += i + 1 < value.Length && value[i] == '\\' ? 2 : 1;
                    }
                    while (i < value.Length && value[i] != '"');
                    if (i >= value.Length) return false;
                    break;
                case '[':
                    open.Push(']');
                    continue;
                case '{':
                    open.Push('}');
                    continue;
                case ']' or '}':
                    if (open.Count == 0 || open.Pop() != value[i]) return false;
                    break;
                default:
                    continue;
            }

            if (open.Count == 0) return i == value.Length - 1;
        }

        return false;
    }

    private static bool TryParse(string hocon, out Config config)
    {
        try
        {
            config = HoconParser.Parse(hocon);
            return true;
        }
        catch (FormatException)
        {
            config = Config.Empty;
            return false;
        }
    }

    [GeneratedRegex("""^([A-Za-z0-9_-]+|"[^"]+")(\.([A-Za-z0-9_-]+|"[^"]+"))*$""")]
    private static partial Regex KeyPattern();

    [GeneratedRegex("""^\[\s*".*"\s*\]$""")]
    private static partial Regex QuotedListPattern();
}
