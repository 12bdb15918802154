using System.Diagnostics;
using Cluster.Scenarios.Workloads;
using Cluster.TestSupport;

namespace Cluster.Scenarios.Life;

/// <summary>What a run has done, checked and found. Thread-safe.</summary>
internal sealed class Report(Action<string> print)
{
    /// <summary>The check of a step or a wait that has failed.</summary>
    public const string EndsTheLife = "step";

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<(Finding Finding, int Rounds)> _unexpected = [];
    private readonly Tally _tally = new();
    private string _round = "the founding";
    private int _rounds;

    /// <summary>The findings that no known fault explains, each with the number of rounds that had begun.</summary>
    public IReadOnlyList<(Finding Finding, int Rounds)> Unexpected
    {
        get
        {
            lock (_unexpected) return [.. _unexpected];
        }
    }

    /// <summary>No node has run this build yet. No change can mend a release, and lost data is found again after the upgrade.</summary>
    public bool IsOnLastRelease { get; set; }

    /// <summary>Read it after the run.</summary>
    public Tally Tally => _tally;

    public void Say(string text) => print($"{_clock.Elapsed.TotalSeconds,6:F1} s  {text}");

    public void BeginRound(string round)
    {
        _rounds++;
        BeginPhase(round);
    }

    public void BeginPhase(string phase)
    {
        _round = phase;
        Say($"== {phase}");
    }

    public void Count(string what, long count = 1)
    {
        lock (_tally) _tally.Add(what, count);
    }

    public void Count(Tally more)
    {
        lock (_tally) _tally.Add(more);
    }

    /// <summary>Keeps the highest value of that name.</summary>
    public void Raise(string what, long value)
    {
        lock (_tally) _tally.Add(what, Math.Max(0, value - _tally[what]));
    }

    /// <summary>The text gets the current round as its circumstances.</summary>
    public void Found(string check, string text)
    {
        var finding = new Finding($"life.{check}", $"{text.ReplaceLineEndings(" ")} [in: {_round}]");
        if (IsOnLastRelease && check != EndsTheLife)
        {
            Count("found-in-last-release");
            Say($"FOUND IN THE LAST RELEASE {finding}");
            return;
        }

        if (ExpectedFailures.FaultOf(finding) is { } fault)
        {
            Count($"known-fault.{fault}");
            Say($"KNOWN FAULT {fault}: {finding}");
            return;
        }

        lock (_unexpected) _unexpected.Add((finding, _rounds));
        Say($"FOUND {finding}");
    }
}
