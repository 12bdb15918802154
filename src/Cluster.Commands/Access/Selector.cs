using System.Text;

namespace Cluster.Commands.Access;

/// <summary>
/// Commands, key patterns and channel patterns that are allowed together. Rules hold one character per byte (Latin-1). A selector does not
/// change once it is part of <see cref="Permissions"/>.
/// </summary>
internal sealed class Selector
{
    public const string SyntaxError = "Syntax error";
    public const string UnknownName = "Unknown command or category name in ACL";

    private const KeyRights ReadAndWrite = KeyRights.Read | KeyRights.Write;

    private CommandRules _commands = new();
    private List<(byte[] Pattern, KeyRights Rights)> _keys = [];
    private List<byte[]> _channels = [];
    private bool _hasAllKeys;
    private bool _hasAllChannels;
    private DatabaseRules _databases;

    [Flags]
    private enum KeyRights
    {
        None = 0,
        Read = 1,
        Write = 2,
    }

    public string Commands => _commands.ToString();

    public string Keys => _hasAllKeys ? "~*" : string.Join(' ', _keys.Select(key =>
        key.Rights switch { KeyRights.Read => "%R~", KeyRights.Write => "%W~", _ => "~" } + Encoding.Latin1.GetString(key.Pattern)));

    public string Channels => _hasAllChannels ? "&*" : string.Join(' ', _channels.Select(one => "&" + Encoding.Latin1.GetString(one)));

    internal DatabaseRules Databases => _databases;

    internal bool AllowsEverything => _hasAllKeys && _hasAllChannels && _commands.AllowAll && _databases.Listed is null;

    internal bool ReadsAllKeys => _hasAllKeys || _keys.Exists(key => key.Pattern is [(byte)'*'] && (key.Rights & KeyRights.Read) != 0);

    public Selector Copy() => new()
    {
        _commands = _commands.Copy(),
        _keys = [.. _keys],
        _channels = [.. _channels],
        _hasAllKeys = _hasAllKeys,
        _hasAllChannels = _hasAllChannels,
        _databases = _databases,
    };

    /// <summary>Returns the reason if the rule is invalid, or null. Names of commands are not checked.</summary>
    public string? Apply(string rule)
    {
        // A description must read back as the same rules.
        if (rule.AsSpan().ContainsAny(" \t\r\n\v\f\0")) return SyntaxError;
        switch (rule.ToLowerInvariant())
        {
            case "allkeys" or "~*" or "resetkeys":
                _hasAllKeys = !rule.Equals("resetkeys", StringComparison.OrdinalIgnoreCase);
                _keys.Clear();
                return null;
            case "allchannels" or "&*" or "resetchannels":
                _hasAllChannels = !rule.Equals("resetchannels", StringComparison.OrdinalIgnoreCase);
                _channels.Clear();
                return null;
            case "alldbs" or "resetdbs":
                _databases = new DatabaseRules(rule.Equals("alldbs", StringComparison.OrdinalIgnoreCase) ? null : []);
                return null;
            case ['d', 'b', '=', .. var list]:
                return DatabaseRules.Parse(list, ref _databases);
            case "allcommands":
                return Apply("+@all");
            case "nocommands":
                return Apply("-@all");
            case ['+' or '-', .. var name]:
                return _commands.TryAdd(rule[0] == '+', name) ? null : UnknownName;
            case ['~' or '%', ..]:
                return _hasAllKeys ? Redundant("keys", "patterns") : AddKeys(rule);
            case ['&', ..]:
                if (_hasAllChannels) return Redundant("channels", "channels");
                byte[] pattern = Encoding.Latin1.GetBytes(rule[1..]);
                if (!AllowsChannel(pattern, isPattern: true)) _channels.Add(pattern);
                return null;
            default:
                return SyntaxError;
        }
    }

    /// <summary>Leaves out `alldbs`, which is the default and unknown to older nodes.</summary>
    public override string ToString() => string.Join(' ',
        ((string[])[Keys, _hasAllChannels ? "" : "resetchannels", Channels, _databases.Listed is null ? "" : $"{_databases}", Commands])
        .Where(part => part.Length > 0));

    internal bool AllowsCommand(string command, AclCategory categories, CommandArguments arguments) =>
        _commands.Allow(command, categories, arguments);

    /// <summary>A use that neither reads nor changes the value, such as EXISTS, needs either right.</summary>
    internal bool AllowsKey(ReadOnlySpan<byte> key, KeyUse use)
    {
        if (_hasAllKeys) return true;
        var needed = ((use & KeyUse.Access) != 0 ? KeyRights.Read : 0) | ((use & KeyUse.Changes) != 0 ? KeyRights.Write : 0);
        foreach (var (pattern, rights) in _keys)
            if ((rights & needed) == needed && GlobPattern.Matches(pattern, key)) return true;
        return false;
    }

    /// <summary>True for a plain name that it may read, one of its own patterns, or one that begins like its own `prefix*`.</summary>
    internal bool ReadsAllMatches(ReadOnlySpan<byte> glob)
    {
        var special = @"*?[\"u8;
        int plain = glob.IndexOfAny(special);
        if (plain < 0 || _hasAllKeys) return AllowsKey(glob, KeyUse.Access);
        foreach (var (pattern, rights) in _keys)
        {
            bool isPrefix = pattern is [.., (byte)'*'] && pattern.AsSpan().IndexOfAny(special) == pattern.Length - 1;
            bool covers = glob.SequenceEqual(pattern) || (isPrefix && glob[..plain].StartsWith(pattern.AsSpan(..^1)));
            if (covers && (rights & KeyRights.Read) != 0) return true;
        }

        return false;
    }

    /// <summary>A subscription to a pattern is allowed only by that very pattern.</summary>
    internal bool AllowsChannel(ReadOnlySpan<byte> channel, bool isPattern)
    {
        if (_hasAllChannels) return true;
        foreach (byte[] pattern in _channels)
            if (isPattern ? channel.SequenceEqual(pattern) : GlobPattern.Matches(pattern, channel)) return true;
        return false;
    }

    private string? AddKeys(string rule)
    {
        int tilde = rule.IndexOf('~');
        var rights = tilde < 0 ? KeyRights.None : rule[..tilde].ToUpperInvariant() switch
        {
            "" or "%RW" or "%WR" => ReadAndWrite,
            "%R" => KeyRights.Read,
            "%W" => KeyRights.Write,
            _ => KeyRights.None,
        };
        if (rights == KeyRights.None) return SyntaxError;
        byte[] pattern = Encoding.Latin1.GetBytes(rule[(tilde + 1)..]);
        int known = _keys.FindIndex(key => key.Pattern.AsSpan().SequenceEqual(pattern));
        if (known >= 0) rights |= _keys[known].Rights;
        if (pattern is [(byte)'*'] && rights == ReadAndWrite) return Apply("allkeys");
        if (known >= 0) _keys[known] = (pattern, rights);
        else _keys.Add((pattern, rights));
        return null;
    }

    private static string Redundant(string kind, string items) =>
        $"Adding a pattern after the * pattern (or the 'all{kind}' flag) is not valid and does not have any effect. "
        + $"Try 'reset{kind}' to start with an empty list of {items}";
}
