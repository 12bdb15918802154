using System.Globalization;

namespace Cluster.Twins.Tests;

/// <summary>What a test runs. The variables of docs/twins.md override its choices.</summary>
/// <param name="Release">The build that the subject is compared with.</param>
internal sealed record Plan(Build Subject, Build Release, Round[] Rounds, int Nodes)
{
    /// <summary>So many consecutive seeds share a time zone, and therefore a process.</summary>
    public const int SeedsPerZone = 1000;

    private static readonly string[] Zones = ["America/New_York", "Australia/Lord_Howe", "NPT-5:45", "Europe/Berlin"];

    /// <summary>Changes to the defaults of `cluster start`.</summary>
    public string[] Settings { get; init; } = [];

    public static string ZoneOf(int seed) => Zones[seed / SeedsPerZone % Zones.Length];

    /// <summary>Each program takes its own number of seeds, from each of these on.</summary>
    public static Plan Of(int[] firstSeeds, int nodes, string programs = "", int scale = 1)
    {
        string[] names = (Variable("PROGRAMS") ?? programs).Split(' ');
        Round[] rounds =
        [
            .. from first in Number("SEED") is { } seed ? [seed] : firstSeeds
               from program in Programs.All
               where names.Any(name => program.Name.StartsWith(name, StringComparison.Ordinal))
               from next in Enumerable.Range(first, Number("SEEDS") ?? scale * program.Seeds)
               select new Round(program.Name, next),
        ];
        Assert.NotEmpty(rounds);
        var subject = Variable("SUBJECT") == "release" ? Build.Release : Build.Current;
        return new(subject, Build.Release, rounds, Number("NODES") ?? nodes);
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable($"CLUSTER_TWINS_{name}") is [_, ..] text ? text : null;

    private static int? Number(string name) => Variable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
