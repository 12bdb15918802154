using System.Diagnostics;
using System.Globalization;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Runs;
using Cluster.Simulation.Scale;
using Cluster.Simulation.World;

const string Usage = """
    dotnet run -c Release --project tests/Cluster.Simulation -- ARGUMENTS

    Many seeds. With a ledger, an interrupted run of the same commit continues:
      --seeds N [--from 1000] [--parallel THREADS] [--minutes N] [--failures 20] [--ledger FILE] [--report FILE] [RUN OPTIONS]
    One seed with its trace:
      --seed N [--messages yes] [RUN OPTIONS]
    A digest of each seed's effects, to compare two builds:
      --digests N [--from 1000] [RUN OPTIONS]
    The first seed that finds each planted bug:
      --planted SEEDS [--bug NAME] [--report FILE]
    New seeds for the planted bugs whose recorded ones are stale:
      --record tests/Cluster.Simulation/Bugs/seeds.json
    Traffic and times of a large cluster:
      --nodes N [--shards 1000]
    Run options:
      [--seconds 20] [--scenario AllFaults|LeaderDies|LostHeartbeats|Transfers|LossyLinks|Failovers] [--recovers yes|no]
      [--moves yes|no] [--feeds yes] [--full-disks yes|no] [--readers yes|no] [--bug NAME]
      [--reads Quorum|Lease] [--unequal-timeouts yes|no] [--frozen-clocks yes|no] [--level-raised-at SECONDS]

    Exit code: 1 if a seed failed or a bug was not found, 2 for invalid arguments.
    """;

var arguments = new Dictionary<string, string>();
for (int i = 0; i + 1 < args.Length; i += 2)
    arguments[args[i]] = args[i + 1];
try
{
    if (args.Length % 2 != 0 || !arguments.Keys.All(name => name.StartsWith('-') && Usage.Split(' ', '[').Contains(name)))
        throw new FormatException("unknown or incomplete argument");
    if (arguments.TryGetValue("--bug", out string? planted) && BugHunt.NeedsPlantedBuild(planted))
        return PlantedBuild.Call<int>(typeof(PlantedBuild).Assembly.EntryPoint!, (object)args);
    if (arguments.ContainsKey("--nodes"))
    {
        ScaleRun.Measure((int)Number("--nodes", 0), (int)Number("--shards", 1000), Console.WriteLine);
        return 0;
    }

    if (arguments.ContainsKey("--digests"))
    {
        PrintDigests();
        return 0;
    }

    if (arguments.TryGetValue("--record", out string? seedsPath))
        return RecordedSeeds.Record(seedsPath, Console.Out) ? 0 : 1;
    return (arguments.ContainsKey("--seed") ? RunOne() : arguments.ContainsKey("--planted") ? Hunt() : RunMany()) ? 0 : 1;
}
catch (Exception invalid) when (invalid is FormatException or ArgumentException)
{
    Console.Error.WriteLine($"{invalid.Message}\n{Usage}");
    return 2;
}
catch (SimulationFailedException failure)
{
    Console.WriteLine($"{failure.Message}\n{failure.InnerException}");
    return 1;
}

long Number(string name, long otherwise) =>
    arguments.TryGetValue(name, out string? text) ? long.Parse(text, CultureInfo.InvariantCulture) : otherwise;

SimulationOptions OptionsOf(ulong seed)
{
    var options = arguments.TryGetValue("--bug", out string? bug) ? BugHunt.OptionsOf(bug, seed) : new SimulationOptions { Seed = seed };
    return options with
    {
        FaultMicros = Number("--seconds", options.FaultMicros / 1_000_000) * 1_000_000,
        Scenario = arguments.TryGetValue("--scenario", out string? name) ? Enum.Parse<Scenario>(name, ignoreCase: true) : options.Scenario,
        Moves = arguments.TryGetValue("--moves", out string? moves) ? moves == "yes" : options.Moves,
        FillsDisks = arguments.TryGetValue("--full-disks", out string? fills) ? fills == "yes" : options.FillsDisks,
        HasReaders = arguments.TryGetValue("--readers", out string? readers) ? readers == "yes" : options.HasReaders,
        Reads = arguments.TryGetValue("--reads", out string? reads) ? Enum.Parse<ReadMode>(reads, ignoreCase: true) : options.Reads,
        HasUnequalTimeouts = arguments.TryGetValue("--unequal-timeouts", out string? differ) ? differ == "yes" : options.HasUnequalTimeouts,
        FreezesClocks = arguments.TryGetValue("--frozen-clocks", out string? frozen) ? frozen == "yes" : options.FreezesClocks,
        LevelRaisedAt = arguments.ContainsKey("--level-raised-at") ? Number("--level-raised-at", 0) * 1_000_000 : options.LevelRaisedAt,
        HasFeeds = arguments.GetValueOrDefault("--feeds") == "yes",
        Recovers = arguments.TryGetValue("--recovers", out string? recovers) ? recovers == "yes" : options.Recovers,
    };
}

bool RunOne()
{
    var options = OptionsOf((ulong)Number("--seed", 0));
    bool tracesMessages = arguments.GetValueOrDefault("--messages") == "yes";
    Console.WriteLine(SimulatedWorld.Run(options with { Trace = Console.WriteLine, TracesMessages = tracesMessages }));
    return true;
}

void PrintDigests()
{
    ulong first = (ulong)Number("--from", 1000);
    for (ulong seed = first; seed < first + (ulong)Number("--digests", 0); seed++)
    {
        var effects = new EffectDigest();
        using var world = new SimulatedWorld(OptionsOf(seed)) { Effects = effects };
        world.Run();
        Console.WriteLine($"{seed} effects {effects.Value:x16} states {world.Fingerprint:x16}");
    }
}

bool Hunt()
{
    using var file = arguments.TryGetValue("--report", out string? path) ? File.CreateText(path) : null;
    var bugs = arguments.TryGetValue("--bug", out string? bug) ? [bug] : BugHunt.Names;
    return PlantedReport.Write(file ?? Console.Out, bugs, (int)Number("--planted", 0));
}

bool RunMany()
{
    ulong next = (ulong)Number("--from", 1000);
    ulong end = next + (ulong)Number("--seeds", 1000);
    var (ledger, watch) = (new SeedLedger(arguments.GetValueOrDefault("--ledger")), Stopwatch.StartNew());
    while (next < end && watch.Elapsed.TotalMinutes < Number("--minutes", long.MaxValue)
        && ledger.Failures.Count() < Number("--failures", 20))
    {
        if (ledger.FreeFrom(next, Math.Min(SeedLedger.BlockSeeds, (long)(end - next))) is > 0 and var seeds)
        {
            var run = new SeedRun(OptionsOf(next), seeds, (int)Number("--parallel", Environment.ProcessorCount));
            run.Execute();
            ledger.Add(run);
            run.Failures.ForEach(static failure => Console.WriteLine(failure.Message));
            Console.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {run}; in total {ledger.Seeds} seeds, {ledger.Failures.Count()} failed");
        }

        next = ledger.After(next);
        if (arguments.TryGetValue("--report", out string? path))
            SeedReport.Write(path, ledger);
    }

    Console.WriteLine(string.Join(", ", ledger.Totals().Select(static total => $"{total.Key} {total.Value}")));
    return !ledger.Failures.Any();
}
