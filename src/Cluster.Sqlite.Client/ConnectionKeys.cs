using System.Data.Common;
using System.Globalization;

namespace Cluster.Sqlite.Client;

/// <summary>The keys of a connection string, each taken once. No message quotes a value, which may hold a misplaced password.</summary>
internal sealed class ConnectionKeys
{
    private const string Syntax = "needs KEY=VALUE;KEY=VALUE, with quotes around a value that has a semicolon";

    private readonly Dictionary<string, string> _unread = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> _known = [];

    /// <summary>It may be the rest of a password that has a semicolon and no quotes.</summary>
    private readonly string? _keyAfterPassword;

    public ConnectionKeys(string text)
    {
        var given = new DbConnectionStringBuilder();
        try
        {
            given.ConnectionString = text;
        }
        catch (ArgumentException error)
        {
            throw Invalid($"{Syntax}. {error.Message.TrimEnd('.')}");
        }

        foreach (string key in given.Keys) _unread[key.Replace(" ", "")] = (string)given[key];
        _keyAfterPassword = _unread.Keys.SkipWhile(key => key is not ("password" or "pwd" or "secret")).ElementAtOrDefault(1);
    }

    public static ArgumentException Invalid(string problem) => new($"The connection string {problem}.");

    /// <param name="names">The key, and other spellings of it.</param>
    public string? Take(params string[] names)
    {
        _known.Add(names[0]);
        string? found = null;
        foreach (string name in names)
            if (_unread.Remove(name.Replace(" ", ""), out string? value))
                found = found is null ? value : throw Invalid($"has {names[0]} twice, once as {name}");
        return found;
    }

    public int? Number(string unit, params string[] names) => Take(names) is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number
        : throw Invalid($"needs a whole number of {unit} for {names[0]}");

    public bool? Flag(params string[] names) => Take(names)?.ToUpperInvariant() switch
    {
        null => null,
        "TRUE" or "YES" or "ON" or "1" => true,
        "FALSE" or "NO" or "OFF" or "0" => false,
        _ => throw Invalid($"needs true or false for {names[0]}"),
    };

    /// <summary>For a key that users do not write. No message lists it.</summary>
    public string? TakeUnlisted(string name) => _unread.Remove(name.Replace(" ", ""), out string? value) ? value : null;

    /// <summary>Accepts keys that have no effect. No message lists them.</summary>
    public void Ignore(params string[] names)
    {
        foreach (string name in names) _unread.Remove(name.Replace(" ", ""));
    }

    public void RefuseOthers()
    {
        if (_unread.Keys.FirstOrDefault() is not { } key) return;
        string problem = key == _keyAfterPassword ? "has an unknown key after Password. Quote a password that has a semicolon"
            : key.All(letter => char.IsLetterOrDigit(letter) || letter is '_' or '-') ? $"has the unknown key '{key}'"
            : Syntax; // It may be a URL with a password.
        throw Invalid($"{problem}. The keys are {string.Join(", ", _known)}");
    }
}
