using System.Globalization;
using System.Text;

namespace Cluster.TestPlan;

/// <summary>The content of .ci/durations: seconds by name, in a section for the steps, one for the tools and one for each class.</summary>
internal sealed class Durations
{
    public const string Steps = "steps";
    public const string Tools = "tools";

    /// <summary>How many tests the step <c>first-tier</c> had when it was recorded.</summary>
    public const string Counts = "counts";

    private const string Heading = "# Seconds on two cores, written by .ci/record. See docs/testing.md.";

    private readonly SortedDictionary<string, SortedDictionary<string, double>> _sections = new(StringComparer.Ordinal);

    public static Durations Parse(string text)
    {
        var durations = new Durations();
        string? section = null;
        foreach (string line in text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (line[0] == '#') continue;
            if (line is ['[', .. var heading, ']']) section = heading;
            else if (section is not null && line.Split(' ') is [var number, var name] && TryParse(number, out double seconds))
                durations.Set(section, name, seconds);
            else throw new PlanException($"expected [SECTION] or SECONDS NAME, got '{line}'");
        }

        return durations;
    }

    public IEnumerable<(string Name, double Seconds)> In(string section) =>
        _sections.TryGetValue(section, out var entries) ? entries.Select(entry => (entry.Key, entry.Value)) : [];

    public double? Of(string section, string name) =>
        _sections.TryGetValue(section, out var entries) && entries.TryGetValue(name, out double seconds) ? seconds : null;

    public void Set(string section, string name, double seconds)
    {
        _sections.TryAdd(section, new(StringComparer.Ordinal));
        _sections[section][name] = seconds;
    }

    public override string ToString()
    {
        var text = new StringBuilder(Heading + "\n");
        foreach (var (section, entries) in _sections)
        {
            text.Append($"\n[{section}]\n");
            foreach (var (name, seconds) in entries) text.Append(CultureInfo.InvariantCulture, $"{seconds,6:0.#} {name}\n");
        }

        return text.ToString();
    }

    private static bool TryParse(string number, out double seconds) =>
        double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out seconds);
}
