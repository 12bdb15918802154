using System.Globalization;

namespace Cluster.Scenarios.Life.Clients;

/// <summary>One write of an application. The times are timestamps of <see cref="System.Diagnostics.Stopwatch"/>.</summary>
/// <param name="Name">APPLICATION#START.LANE.NUMBER, which is also what the application stores.</param>
internal sealed record LedgerEntry(string Name, Outcome Outcome, long Begin, long End = long.MaxValue, string Message = "")
{
    public string Lane => Name[..Name.LastIndexOf('.')];

    public string Application => Name[..Name.IndexOf('#', StringComparison.Ordinal)];
}

/// <summary>What the instances of one application have written to their store, as they have printed it. Thread-safe.</summary>
internal sealed class Ledger
{
    private const int Examples = 3;

    private readonly Dictionary<string, LedgerEntry> _entries = [];

    public LedgerEntry[] Entries
    {
        get
        {
            lock (_entries) return [.. _entries.Values];
        }
    }

    /// <summary>Takes a line of an application's output, and returns its outcome if it is one of the ledger.</summary>
    public Outcome? Read(string line)
    {
        if (line.Split(' ', 4) is not [var word, var name, var stamp, .. var rest] || !Enum.GetNames<Outcome>().Contains(word))
            return null;
        var outcome = Enum.Parse<Outcome>(word);
        long time = long.Parse(stamp, CultureInfo.InvariantCulture);
        lock (_entries)
        {
            _entries[name] = outcome == Outcome.Begun
                ? new LedgerEntry(name, outcome, time)
                : _entries[name] with { Outcome = outcome, End = time, Message = rest.FirstOrDefault("") };
        }

        return outcome;
    }

    /// <summary>Compares a store with the ledger. The store's state is that of some moment between the two timestamps.</summary>
    /// <returns>The differences. A lost entry may still arrive at a store that follows another.</returns>
    public (string? Lost, string? Wrong) Compare(IReadOnlyCollection<string> stored, long from, long to)
    {
        var entries = Entries;
        var present = stored.ToHashSet();
        var lost = entries.Where(entry => entry.Outcome == Outcome.Acknowledged && entry.End < from && !present.Contains(entry.Name));
        var doubled = stored.CountBy(name => name).Where(count => count.Value > 1).Select(count => count.Key);
        var refused = entries.Where(entry => entry.Outcome == Outcome.Refused && present.Contains(entry.Name));
        var early = entries.Where(entry => entry.Begin > to && present.Contains(entry.Name));
        string? wrong = Describe("stored twice", doubled)
            ?? Describe("refused, and stored", refused.Select(entry => $"{entry.Name} ({entry.Message})"))
            ?? Describe("stored before they were written", early.Select(entry => entry.Name));
        return (Describe("acknowledged, and missing", lost.Select(entry => entry.Name)), wrong);
    }

    /// <summary>Call it once all instances have ended, because a line can arrive after its entry was read from the store.</summary>
    public string? DescribeStrangers(IEnumerable<string> stored) =>
        Describe("stored, and never written", stored.Except(Entries.Select(entry => entry.Name)));

    private static string? Describe(string problem, IEnumerable<string> names) =>
        names.ToList() is [_, ..] all ? $"{all.Count} entries are {problem}: {string.Join(", ", all.Take(Examples))}" : null;
}
