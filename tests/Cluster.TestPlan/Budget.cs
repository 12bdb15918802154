namespace Cluster.TestPlan;

/// <summary>
/// What .ci/run may cost, by the recorded durations. The fixed part is the steps, the first tier and the core. All other tests are cut
/// into turns, of which a run takes one. More tests therefore make more turns, and no longer run.
/// </summary>
internal sealed class Budget
{
    public const double FixedSeconds = 1200;
    public const double TurnSeconds = 500;

    /// <summary>Assumed for a test or a tool without a recorded duration.</summary>
    public const double UnrecordedSeconds = 10;

    /// <summary>Beyond so many assumptions, the sums say too little.</summary>
    public const int UnrecordedMax = 60;

    public const string FirstTier = "first-tier";

    /// <summary>The start of a test process.</summary>
    private const double BatchSeconds = 3;

    private const int Cores = 2;

    private readonly IReadOnlyList<TestMethod> _tests;
    private readonly Durations _durations;
    private readonly HashSet<string> _coreTools;

    /// <param name="core">Names of classes without their namespace, or of methods as CLASS.METHOD.</param>
    public Budget(IReadOnlyList<TestMethod> tests, IReadOnlyList<string> core, Durations durations)
    {
        _tests = tests;
        _durations = durations;
        var candidates = tests.Where(test => test.IsBeyondReadme).ToList();
        if (core.FirstOrDefault(name => !candidates.Any(test => IsNamed(test, name))) is { } unknown)
            throw new PlanException($"the core names {unknown}, which is no test beyond the README's command");
        Core = [.. candidates.Where(test => core.Any(name => IsNamed(test, name)))];
        _coreTools = [.. Core.SelectMany(test => test.Needs)];
        Turns = CutIntoTurns(candidates.Except(Core));
    }

    public IReadOnlyList<TestMethod> Core { get; }

    /// <summary>Together with the core, they have each test once.</summary>
    public IReadOnlyList<IReadOnlyList<TestMethod>> Turns { get; }

    /// <summary>The first tier is taken to grow with the number of its tests.</summary>
    public double FixedCost
    {
        get
        {
            int count = _tests.Count(test => test.Tier == 1);
            double growth = count / (_durations.Of(Durations.Counts, FirstTier) ?? count);
            double steps = _durations.In(Durations.Steps).Sum(step => step.Name == FirstTier ? step.Seconds * growth : step.Seconds);
            return steps + _coreTools.Sum(CostOfTool) + CostOfTests(Core);
        }
    }

    /// <summary>Includes the installation of the tools that the core does not need.</summary>
    public double CostOf(IReadOnlyList<TestMethod> turn) =>
        turn.SelectMany(test => test.Needs).Except(_coreTools).Sum(CostOfTool) + CostOfTests(turn);

    /// <summary>None is longer than a turn, so batches that run side by side end at about the same time.</summary>
    public List<Batch> BatchesOf(IEnumerable<TestMethod> tests) =>
    [
        .. Batch.Of(tests).SelectMany(batch => CutIntoTurns(batch.Tests).Select((piece, i) => batch with { Tests = piece, Piece = i })),
    ];

    /// <summary>Says what exceeds the budget. Nothing is measured, so the answer is the same on every machine.</summary>
    public IEnumerable<string> Violations()
    {
        if (FixedCost > FixedSeconds)
        {
            yield return $"the steps, the first tier and the core are recorded at {FixedCost:F0} s, and may take {FixedSeconds} s: "
                + "make them faster, move tests to the second tier, or take tests out of .ci/core";
        }

        foreach (var turn in Turns.Where(turn => CostOf(turn) > TurnSeconds))
            yield return $"{turn[0].FullName} is recorded at {CostOf(turn):F0} s with its tools, and may take {TurnSeconds} s: split it";

        int unrecorded = _tests.Count(test => test.IsBeyondReadme && _durations.Of(test.Class, test.Method) is null);
        if (unrecorded > UnrecordedMax)
            yield return $"{unrecorded} tests have no recorded duration, and {UnrecordedMax} may: run .ci/full unrecorded && .ci/record";
    }

    private static bool IsNamed(TestMethod test, string name) =>
        test.Class.EndsWith("." + name, StringComparison.Ordinal) || test.FullName.EndsWith("." + name, StringComparison.Ordinal);

    /// <summary>
    /// The order depends only on a test's own name and tools, so a new test moves no other past a third. Tests with the same tools are
    /// neighbours, so a turn installs few.
    /// </summary>
    private List<List<TestMethod>> CutIntoTurns(IEnumerable<TestMethod> tests)
    {
        var ordered = tests.OrderBy(test => string.Join(' ', test.Needs), StringComparer.Ordinal)
            .ThenBy(test => test.FullName, StringComparer.Ordinal);
        List<List<TestMethod>> turns = [[]];
        foreach (var test in ordered)
        {
            if (turns[^1].Count > 0 && CostOf([.. turns[^1], test]) > TurnSeconds) turns.Add([]);
            turns[^1].Add(test);
        }

        return turns;
    }

    private double CostOfTool(string tool) => _durations.Of(Durations.Tools, tool) ?? UnrecordedSeconds;

    private double CostOfTests(IEnumerable<TestMethod> tests) => Batch.Of(tests).Sum(CostOfBatch);

    /// <summary>Classes share the cores, but the tests of one class run in turn.</summary>
    private double CostOfBatch(Batch batch)
    {
        double alone = batch.Tests.Where(test => test.RunsAlone).Sum(CostOfTest);
        var classes = batch.Tests.Where(test => !test.RunsAlone).GroupBy(test => test.Class, (_, tests) => tests.Sum(CostOfTest)).ToList();
        double sideBySide = Math.Max(classes.DefaultIfEmpty().Max(), classes.Sum() / Cores);
        return BatchSeconds + sideBySide + alone;
    }

    private double CostOfTest(TestMethod test) => _durations.Of(test.Class, test.Method) ?? UnrecordedSeconds;
}
