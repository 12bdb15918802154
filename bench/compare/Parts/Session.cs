using System.Net.Sockets;
using System.Security.Authentication;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Measures servers in turn. A server that fails is reported and left out from then on, and the run continues.</summary>
internal sealed class Session(Options options)
{
    private static readonly TimeSpan ShortRest = TimeSpan.FromSeconds(2), LongRest = TimeSpan.FromSeconds(20);

    private readonly HashSet<Server> _failed = [];
    private readonly long _began = TimeProvider.System.GetTimestamp();

    public Options Options => options;

    /// <summary>Why figures are missing or doubtful.</summary>
    public List<string> Problems { get; } = [];

    public SortedSet<string> Missing { get; } = [];

    public void Say(string text) => Console.Error.WriteLine($"{TimeProvider.System.GetElapsedTime(_began):hh\\:mm\\:ss} {text}");

    public void Complain(string text)
    {
        Problems.Add(text);
        Say(text);
    }

    public Work[] Selected(params Work[] works) => [.. works.Where(work => options.Rows?.IsMatch(work.Name) != false)];

    /// <summary>Returns null if the program is missing or does not start.</summary>
    public Server? Start(string program, Func<Server> start)
    {
        if (Workplace.Find(program) is null)
        {
            Missing.Add(Path.GetFileName(program));
            return null;
        }

        Server? server = null;
        Try(Path.GetFileName(program), null, () => server = start());
        return server;
    }

    /// <summary>Sends the work for every key to each server.</summary>
    public void Fill(IEnumerable<Contender> contenders, Work work)
    {
        foreach (var contender in contenders.DistinctBy(contender => contender.Server))
            Run(contender, work.AsFill() with { Name = "filling" }, TimeSpan.Zero, LongRest);
    }

    /// <summary>
    /// Warms each server up with its work. Then each round measures one work after the other on all servers, in alternating order,
    /// because the speed of a shared disk drifts within minutes.
    /// </summary>
    /// <param name="counts">Adds a round that counts and is not timed, because tracing system calls slows them.</param>
    public Figures Rounds(Contender[] contenders, Work[] works, bool counts = false)
    {
        Warm(contenders, works);
        var figures = new Figures([.. contenders.Select(contender => contender.Name)], works);
        for (int round = 0; round < options.Rounds; round++)
        {
            foreach (var work in works)
            {
                foreach (var contender in round % 2 == 0 ? contenders : Enumerable.Reverse(contenders))
                {
                    var duration = contender.During is null ? options.Round : TimeSpan.Zero;
                    if (!contender.Takes(work)) continue;
                    var sample = contender.CountsRounds
                        ? Counted(contender, work, tracesCalls: false)
                        : Run(contender, work, duration, ShortRest, contender.During);
                    if (sample is not null) figures.Add(contender.Name, work, sample);
                }
            }
        }

        foreach (var work in counts ? works : [])
            foreach (var contender in contenders.Where(contender => contender.Takes(work))) Count(contender, work, figures);
        return figures;
    }

    /// <summary>One measurement without a warm-up, for work that changes what a second one would find.</summary>
    public void Once(Contender contender, Work work, Figures figures)
    {
        if (Run(contender, work, 2 * options.Round, ShortRest) is { } sample) figures.Add(contender.Name, work, sample);
    }

    public void Warm(Contender[] contenders, Work[] works)
    {
        foreach (var contender in contenders)
        {
            Work[] own = [.. works.Where(work => contender.Takes(work) && work.PerSecond == 0)];
            var time = contender.Server is { IsCold: true } ? options.Warm : options.Warm / 8;
            foreach (var work in own)
                Run(contender, work with { Name = $"warm-up, {work.Name}" }, time / own.Length, work == own[^1] ? ShortRest : default);
            if (own.Length > 0) contender.Server?.IsCold = false;
        }
    }

    /// <summary>One long measurement, and what the server has compacted meanwhile.</summary>
    public (Sample Sample, string Compacted)? Lasting(Contender contender, Work work)
    {
        (Sample, string)? result = null;
        var compaction = contender.Server?.Compaction;
        Try(contender.Name, contender.Server, () =>
        {
            double? before = compaction?.Read();
            if (Run(contender, work, options.Lasting, TimeSpan.Zero) is not { } sample) return;
            result = (sample, $"{compaction?.Read() - before:0.#} {compaction?.Unit}".Trim());
            contender.Server!.Settle(LongRest);
        });
        return result;
    }

    /// <summary>Runs a step unless its server has failed before.</summary>
    public void Try(string name, Server? server, Action step)
    {
        if (server is not null && _failed.Contains(server)) return;
        try
        {
            step();
        }
        catch (Exception error) when (error is IOException or SocketException or AuthenticationException or HttpRequestException)
        {
            if (server is not null) _failed.Add(server);
            Complain($"{name} failed: {error.Message}");
        }
    }

    private void Count(Contender contender, Work work, Figures figures)
    {
        if (Counted(contender, work with { Name = $"counting, {work.Name}" }, tracesCalls: true) is { } sample)
            figures.Counts[(contender.Name, work.Name)] = sample.Counts;
    }

    private Sample? Counted(Contender contender, Work work, bool tracesCalls)
    {
        Sample? counted = null;
        Try(contender.Name, contender.Server, () =>
        {
            Sample? sample = null;
            var totals = contender.Server?.Counter?.During(() => sample = Run(contender, work, options.Round, TimeSpan.Zero), tracesCalls);
            if (sample is { Succeeded: > 0 and var operations })
                counted = sample with { Counts = totals!.ToDictionary(total => total.Key, total => total.Value / operations) };
            contender.Server?.Settle(ShortRest);
        });
        return counted;
    }

    private Sample? Run(Contender contender, Work work, TimeSpan duration, TimeSpan rest, Action? during = null)
    {
        if (contender.Server is not { } server) return null;
        Sample? sample = null;
        Try(contender.Name, server, () =>
        {
            var before = server.ProcessTimes();
            sample = Generator.Run(contender.Target, work, duration, options.Threads, server.ProcessorTime, during);
            sample = sample with { BusiestTime = server.ProcessTimes().Zip(before, (end, start) => end - start).DefaultIfEmpty().Max() };
            double client = sample.ClientTime.TotalMicroseconds / sample.Succeeded;
            Say($"{contender.Name}: {work.Name}: {sample.PerSecond:N0}/s, {sample.MicrosecondsEach:F1} µs (client {client:F1}), "
                + $"p99 {sample.Waits.Quantile(0.99).TotalMilliseconds:F1} ms, longest {sample.Waits.Longest.TotalMilliseconds:F0} ms");
            if (sample.Failed > 0) Complain($"{contender.Name}: {work.Name}: {sample.Failed:N0} commands failed: {sample.FirstError}");
            server.Settle(rest);
        });
        return sample;
    }
}
