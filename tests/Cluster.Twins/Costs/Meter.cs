using Cluster.Twins.Redis;
using Xunit;

namespace Cluster.Twins.Costs;

/// <summary>Compares what a call costs on some data and on ten times as much.</summary>
internal sealed class Meter : IDisposable
{
    public const int Factor = 10;

    private const int LogBufferMebibytes = 8;
    private const int Tries = 5;
    private const int QuickTries = 3;
    private const int QuietBytesMax = 64 << 10;
    private const string Level = "level";

    private readonly Run _run;
    private readonly List<Relay> _relays = [];
    private readonly int[] _processes;

    /// <param name="isInProcess">Whether the store is a file of this process.</param>
    public Meter(Run run, bool isInProcess = false)
    {
        _run = run;
        _processes = isInProcess ? [Environment.ProcessId] : [.. run.Servers.Nodes.Select(node => node.ProcessId)];
        var nodes = run.Servers.Nodes.Select(node => node with { RespPort = To(node.RespPort), HttpPort = To(node.HttpPort) });
        Servers = run.Servers with { Nodes = [.. nodes] };
    }

    /// <summary>The addresses at which traffic is counted.</summary>
    public Servers Servers { get; }

    /// <summary>The call is run several times, and must do the same amount of work for its caller on both.</summary>
    public async Task CompareAsync<T>(string text, T small, T large, Func<T, Task> call)
    {
        var few = await CountAsync(() => call(small));
        var many = await CountAsync(() => call(large));

        // Work in the background only adds to a count, so the least of several tries is the call's own.
        for (int tried = 1; tried < Tries && many.GrownFrom(few) is not []; tried++)
        {
            if (tried >= QuickTries) await AwaitQuietAsync();
            many = many.Min(await CountAsync(() => call(large)));
        }

        string[] grown = many.GrownFrom(few);
        _run.Compare(text, Level, grown is [] ? Level : $"more {string.Join(" and ", grown)}", $"{few}, then {many}");
    }

    /// <summary>Pushes what was written out of the log's buffer, from which a node reads without a system call.</summary>
    public void Cool()
    {
        using var client = Clients.Connect(_run.Servers, 0, _run);
        for (int written = 0; written <= LogBufferMebibytes; written++)
            Assert.Equal("+OK", client.Call("SET", "padding", new('.', 1 << 20)));
    }

    /// <summary>No cache may hide the reads. A call that examines all data must be seen to read it, also when it is repeated.</summary>
    public async Task ProveAsync(string text, Func<Task> scan)
    {
        var counts = (await CountAsync(scan)).Min(await CountAsync(scan));
        _run.Compare($"the meter sees {text}", $"{true}", $"{counts.Read > (1 << 20)}", $"{counts}");
    }

    public void Dispose() => _relays.ForEach(relay => relay.Dispose());

    /// <summary>A merge or a scrub reads for seconds, with shorter pauses than this interval.</summary>
    private async Task AwaitQuietAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        Counts idle;
        do
        {
            idle = await CountAsync(() => timer.WaitForNextTickAsync(patience.Token).AsTask());
        }
        while (idle.Read + idle.Written > QuietBytesMax);
    }

    private async Task<Counts> CountAsync(Func<Task> call)
    {
        var before = Total();
        await call();
        return Total() - before;
    }

    private Counts Total() => _relays.Select(relay => relay.Counts).Concat(_processes.Select(Counts.OfProcess)).Aggregate((a, b) => a + b);

    private int To(int port)
    {
        _relays.Add(new(port));
        return _relays[^1].Port;
    }
}
