namespace Cluster.Bench.Compare.Load;

/// <summary>The result of one measurement.</summary>
/// <param name="Succeeded">Commands with the expected reply. Only they count as throughput.</param>
/// <param name="Elapsed">Until the last reply.</param>
/// <param name="Waits">One for each request, from the moment at which it was due.</param>
internal sealed record Sample(long Succeeded, long Failed, TimeSpan Elapsed, Histogram Waits)
{
    public string? FirstError { get; init; }

    /// <summary>The server fell so far behind a fixed load that requests were never sent. Their waits are lower bounds.</summary>
    public bool IsOverloaded { get; init; }

    /// <summary>The processor time of all processes of the server.</summary>
    public TimeSpan ServerTime { get; init; }

    /// <summary>That of the process that took most. Zero for a server on other machines.</summary>
    public TimeSpan BusiestTime { get; init; }

    /// <summary>The processor time of the load generator.</summary>
    public TimeSpan ClientTime { get; init; }

    /// <summary>What one operation has cost on all processes of the server, by the name of the count. Empty if not counted.</summary>
    public Dictionary<string, double> Counts { get; init; } = [];

    public double PerSecond { get; init; } = Succeeded / Elapsed.TotalSeconds;

    public double MicrosecondsEach => ServerTime.TotalMicroseconds / Succeeded;

    /// <summary>Joins the samples of threads that ran side by side.</summary>
    public static Sample Join(Sample[] parts)
    {
        var waits = new Histogram();
        foreach (var part in parts) waits.Add(part.Waits);
        return new Sample(parts.Sum(part => part.Succeeded), parts.Sum(part => part.Failed), parts.Max(part => part.Elapsed), waits)
        {
            PerSecond = parts.Sum(part => part.PerSecond),
            FirstError = parts.Select(part => part.FirstError).FirstOrDefault(error => error is not null),
            IsOverloaded = parts.Any(part => part.IsOverloaded),
        };
    }
}
