using System.CommandLine;
using Cluster.Sqlite.Replication;

namespace Cluster.Node.Verbs;

/// <summary>An option of any verb that takes a length of time.</summary>
internal sealed class DurationOption : Option<string>
{
    /// <param name="usual">The value if the option is not given.</param>
    public DurationOption(string name, string description, TimeSpan usual)
        : base(name)
    {
        Description = description;
        HelpName = "DURATION";
        DefaultValueFactory = _ => Quantities.TextOf(usual);
    }

    public TimeSpan Min { get; init; }

    public TimeSpan Max { get; init; } = TimeSpan.FromDays(36_500);

    /// <summary>A number alone means seconds. The units are those of Litestream (1h30m) and those of the settings (10 minutes).</summary>
    public static TimeSpan? Parse(string text)
    {
        text = text.Trim();
        if (text is [.., >= '0' and <= '9']) text += "s";
        return GoDuration.TryParse(text, out var duration) ? duration : Quantities.Duration(text);
    }

    /// <exception cref="SettingsException">The value is no duration, or outside the limits.</exception>
    public TimeSpan Read(ParseResult parsed)
    {
        string typed = parsed.GetValue(this)!;
        if (Parse(typed) is { } duration && duration >= Min && duration <= Max) return duration;
        throw new SettingsException(
            $"{Name}: expected a duration from {Quantities.TextOf(Min)} to {Quantities.TextOf(Max)}, such as 30s or 10m, got '{typed}'");
    }

    /// <summary>Rounds up.</summary>
    public long ReadSeconds(ParseResult parsed) => (long)Math.Ceiling(Read(parsed).TotalSeconds);
}
