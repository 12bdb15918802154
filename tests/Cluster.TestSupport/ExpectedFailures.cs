using System.Globalization;
using System.Text.RegularExpressions;

namespace Cluster.TestSupport;

/// <summary>What a general check of the life run or of the twins has found.</summary>
/// <param name="Check">The check's name, such as <c>life.key-events</c>.</param>
/// <param name="Text">What was expected and seen, and under which circumstances.</param>
internal sealed record Finding(string Check, string Text)
{
    public override string ToString() => $"{Check}: {Text}";
}

/// <summary>The list in tests/expected-failures.txt: findings that a known fault explains, and that therefore fail no test.</summary>
internal static class ExpectedFailures
{
    public static IReadOnlyList<Entry> Entries { get; } =
    [
        .. Repository.Text("tests/expected-failures.txt").Split('\n').Where(line => line is not ("" or ['#', ..])).Select(Parse),
    ];

    /// <returns>The number of the known fault that explains the finding, or null.</returns>
    public static int? FaultOf(Finding finding) =>
        Entries.FirstOrDefault(entry => entry.Check == finding.Check && entry.Pattern.IsMatch(finding.Text))?.Fault;

    private static Entry Parse(string line)
    {
        string[] fields = line.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (fields.Length != 3) throw new FormatException($"tests/expected-failures.txt: expected FAULT CHECK PATTERN, found: {line}");
        return new Entry(int.Parse(fields[0], CultureInfo.InvariantCulture), fields[1], new Regex(fields[2], RegexOptions.Singleline));
    }

    internal sealed record Entry(int Fault, string Check, Regex Pattern);
}
