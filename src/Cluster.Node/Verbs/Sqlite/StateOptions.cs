using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Sqlite;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>What a verb does with a time whose state the replica no longer has.</summary>
internal enum IfCompacted
{
    /// <summary>It takes the nearest earlier state.</summary>
    Nearest,

    /// <summary>It takes the nearest earlier state, or fails with -exact.</summary>
    NearestUnlessExact,

    /// <summary>It fails, or takes the nearest earlier state with -nearest.</summary>
    FailUnlessNearest,
}

/// <summary>The flags that choose a state of a replica.</summary>
internal sealed partial class StateOptions
{
    private static readonly TimeSpan ClockSkewMax = TimeSpan.FromMinutes(1);

    private readonly Option<string> _txId = new("--txid") { HelpName = "TXID" };
    private readonly Option<string> _timestamp = new("--timestamp") { HelpName = "TIME" };
    private readonly Option<bool> _exact = new("--exact")
    {
        Description = "With -timestamp: fails if the state would lack a change from before that time.",
    };
    private readonly Option<bool> _nearest = new("--nearest")
    {
        Description = "With -timestamp: takes the nearest earlier state if the exact one is gone. It may lack changes.",
    };
    private readonly IfCompacted _rule;

    public StateOptions(Command addTo, string verb, IfCompacted rule)
    {
        _rule = rule;
        _txId.Description = $"{verb} this TXID: 16 hexadecimal digits, as `sqlite ltx` prints them.";
        _timestamp.Description = $"{verb} the last state before this time, such as 2026-01-31T09:15:00Z.";
        addTo.Add(_txId);
        addTo.Add(_timestamp);
        if (rule != IfCompacted.Nearest) addTo.Add(_exact);
        if (rule != IfCompacted.FailUnlessNearest) return;
        _exact.Description += " This is the default.";
        addTo.Add(_nearest);
    }

    public static T? Read<T>(ParseResult parsed, Option<string> option, Func<string, T?> parse, string expected)
        where T : struct => parsed.GetValue(option) is { } text
        ? parse(text.Trim()) ?? throw new SettingsException($"{option.Name[1..]}: expected {expected}, got '{text}'")
        : null;

    public static DurationOption FollowInterval() => new("--follow-interval", "How often -f polls the replica.", TimeSpan.FromSeconds(1))
    {
        Min = TimeSpan.FromMilliseconds(1), Max = TimeSpan.FromDays(1),
    };

    public SqliteRestoreOptions Parse(ParseResult parsed)
    {
        var options = new SqliteRestoreOptions
        {
            TxId = Read(parsed, _txId, ParseTxId, "16 hexadecimal digits above zero, such as 000000000000001a for 26"),
            Timestamp = Read(parsed, _timestamp, ParseTime, "a time with its zone, such as 2026-01-31T09:15:00Z"),
            Warning = text => parsed.InvocationConfiguration.Error.WriteLine($"cluster: warning: {text}"),
        };
        if (options is { TxId: not null, Timestamp: not null }) throw new SettingsException("cannot specify both -txid and -timestamp");
        bool asksExact = parsed.GetValue(_exact);
        bool asksNearest = parsed.GetValue(_nearest);
        if (asksExact && asksNearest) throw new SettingsException("cannot specify both -exact and -nearest");

        // A local time with a Z would otherwise roll nothing back, and report success.
        if (_rule == IfCompacted.FailUnlessNearest && !asksNearest && options.Timestamp > DateTimeOffset.UtcNow + ClockSkewMax)
            throw new SettingsException($"-timestamp is in the future: it is {DateTime.UtcNow:s}Z now. Leave it out for the latest state");
        if (options.Timestamp is not null)
            return options with { IsExact = asksExact || (_rule == IfCompacted.FailUnlessNearest && !asksNearest) };
        return asksExact || asksNearest ? throw new SettingsException($"{(asksExact ? "-exact" : "-nearest")} needs -timestamp") : options;
    }

    private static TxId? ParseTxId(string text) => TxId.TryParse(text, out var id) && !id.IsZero ? id : null;

    private static DateTimeOffset? ParseTime(string text) =>
        Rfc3339().IsMatch(text) && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time) ? time : null;

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d[Tt ][\d:.,]+ ?([Zz]|[+-]\d\d:?\d\d)$")]
    private static partial Regex Rfc3339();
}
