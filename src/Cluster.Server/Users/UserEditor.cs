using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;

namespace Cluster.Server.Users;

/// <param name="Rule">Null if the error is not that of one rule.</param>
internal readonly record struct RuleError(string? Rule, string Reason)
{
    public string Reply => Rule is null ? "ERR " + Reason : $"ERR Error in ACL SETUSER modifier '{Rule}': {Reason}";
}

/// <summary>Applies the rules of ACL SETUSER, or of a line of the ACL file, to a copy of a user.</summary>
internal sealed class UserEditor
{
    public const int RulesMax = 4096;
    public const int UserBytesMax = 256 * 1024;

    private const int NameBytesMax = 1024;

    private readonly string _name;
    private readonly bool _startsWithAllChannels;
    private readonly List<string> _hashes = [];
    private readonly List<Selector> _selectors = [];
    private readonly List<HttpGrant> _grants = [];
    private bool _isOn;
    private bool _needsNoPassword;
    private bool _skipsSanitizing;

    /// <param name="current">Null for a new user.</param>
    /// <param name="startsWithAllChannels">The setting acl-pubsub-default.</param>
    public UserEditor(string name, UserRules? current, bool startsWithAllChannels)
    {
        (_name, _startsWithAllChannels) = (name, startsWithAllChannels);
        _selectors.Add(current?.Permissions.Selectors[0].Copy() ?? NewSelector());
        if (current is null) return;
        (_isOn, _needsNoPassword, _skipsSanitizing) = (current.IsOn, current.NeedsNoPassword, current.SkipsSanitizing);
        _hashes.AddRange(current.PasswordHashes);
        _grants.AddRange(current.Grants);
        _selectors.AddRange(current.Permissions.Selectors.Skip(1));
    }

    /// <summary>Valid after <see cref="Apply(IReadOnlyList{string})"/> has succeeded.</summary>
    public UserRules Result =>
        new(_isOn, _needsNoPassword, [.. _hashes], _skipsSanitizing, new Permissions(_name, [.. _selectors])) { Grants = [.. _grants] };

    /// <summary>Reads the result of <see cref="UserRules.ToString"/>. Null if a rule is invalid.</summary>
    public static UserRules? Parse(string line)
    {
        string[] words = line.Split(' ');
        var editor = new UserEditor(words[1], null, startsWithAllChannels: false);
        return editor.Apply(words[2..]) is null ? editor.Result : null;
    }

    /// <summary>A selector in parentheses may span several words.</summary>
    public RuleError? Apply(IReadOnlyList<string> words)
    {
        if (_name.AsSpan().ContainsAny(" \t\r\n\v\f\0")) return new RuleError(null, "Usernames can't contain spaces or null characters");
        if (_name.Length is 0 or > NameBytesMax) return new RuleError(null, $"a user name has 1 to {NameBytesMax} bytes");
        if (words.Sum(word => 1 + word.AsSpan().Count(' ')) > RulesMax) return new RuleError(null, $"at most {RulesMax} rules at a time");
        for (int i = 0; i < words.Count; i++)
        {
            int first = i;
            while (words[first].StartsWith('(') && !words[i].EndsWith(')'))
            {
                if (++i == words.Count) return new RuleError(null, $"Unmatched parenthesis in acl selector starting at '{words[first]}'.");
            }

            string rule = string.Join(' ', words.Take(first..(i + 1)));
            if (Apply(rule) is { } reason) return new RuleError(rule, reason);
        }

        bool isTooLong = Result.ToString().Length > UserBytesMax;
        return isTooLong ? new RuleError(null, $"the rules of a user have at most {UserBytesMax} bytes") : null;
    }

    private string? Apply(string rule)
    {
        switch (rule.ToLowerInvariant())
        {
            case "":
                return null;
            case "on" or "off":
                _isOn = rule.Length == 2;
                return null;
            case "nopass" or "resetpass":
                _needsNoPassword = rule.Equals("nopass", StringComparison.OrdinalIgnoreCase);
                _hashes.Clear();
                return null;
            case "sanitize-payload" or "skip-sanitize-payload":
                _skipsSanitizing = rule.StartsWith("skip", StringComparison.OrdinalIgnoreCase);
                return null;
            case "clearselectors":
                _selectors.RemoveRange(1, _selectors.Count - 1);
                return null;
            case HttpGrant.ResetRule:
                _grants.Clear();
                return null;
            case "reset":
                _isOn = _needsNoPassword = _skipsSanitizing = false;
                _hashes.Clear();
                _grants.Clear();
                _selectors.Clear();
                _selectors.Add(NewSelector());
                return null;
            case ['>' or '<', ..]:
                return ChangePassword(rule[0] == '>', UserRules.HashOf(Encoding.Latin1.GetBytes(rule[1..])));
            case ['#' or '!', ..]:
                return rule.Length == 65 && rule[1..].All(char.IsAsciiHexDigitLower)
                    ? ChangePassword(rule[0] == '#', rule[1..])
                    : "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
            case ['(', .., ')']:
                _selectors.Add(NewSelector());
                return rule[1..^1].Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Select(part => Apply(_selectors[^1], part)).FirstOrDefault(reason => reason is not null);
            default:
                if (HttpGrant.Parse(rule) is not { } grant) return Apply(_selectors[0], rule);
                if (!_grants.Contains(grant)) _grants.Add(grant);
                return null;
        }
    }

    private string? ChangePassword(bool adds, string hash)
    {
        if (!adds) return _hashes.Remove(hash) ? null : "The password you are trying to remove from the user does not exist";
        if (!_hashes.Contains(hash)) _hashes.Add(hash);
        _needsNoPassword = false;
        return null;
    }

    private Selector NewSelector()
    {
        var selector = new Selector();
        if (_startsWithAllChannels) selector.Apply("allchannels");
        return selector;
    }

    private static string? Apply(Selector selector, string rule) =>
        (rule is ['+' or '-', ..] and not [_, '@', ..] ? CheckCommand(rule[0] == '+', rule[1..].ToLowerInvariant()) : null)
        ?? selector.Apply(rule);

    private static string? CheckCommand(bool allows, string name)
    {
        if (IsKnown(name)) return null;
        int bar = name.LastIndexOf('|');
        if (!allows || bar < 0 || !IsKnown(name[..bar])) return Selector.UnknownName;
        if (name.AsSpan(0, bar).Contains('|')) return "Allowing first-arg of a subcommand is not supported";
        if (bar == name.Length - 1) return Selector.SyntaxError;
        return SubcommandTable.Of(name[..bar]).Length > 0 ? Selector.UnknownName : null;
    }

    private static bool IsKnown(string name) => CommandNames.Contain(name) || AbsentCommands.Contain(name);
}
