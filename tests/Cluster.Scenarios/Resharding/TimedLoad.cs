using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>Sets one new key after another and deletes every other one later. Its times are the model of a restore.</summary>
internal sealed class TimedLoad : IAsyncDisposable
{
    /// <summary>How many keys later a key is deleted.</summary>
    private const int Lag = 50;

    private readonly CancellationTokenSource _stop = new();
    private readonly List<Period> _sets = [];
    private readonly Dictionary<int, Period> _deletes = [];
    private readonly Task _running;

    public TimedLoad(NodeGroup cluster) => _running = Task.Run(() => RunAsync(cluster.All));

    /// <summary>Stop the load first.</summary>
    /// <param name="keys">Those of a restore to that moment.</param>
    public void AssertStateAt(DateTime moment, HashSet<string> keys)
    {
        foreach (var (number, set) in _sets.Index())
        {
            var delete = _deletes.GetValueOrDefault(number, new Period(DateTime.MaxValue, DateTime.MaxValue));
            bool isThere = keys.Contains($"timed:{number}");
            if (set.End < moment && moment < delete.Begin) Assert.True(isThere, $"timed:{number} is missing at {moment:O}: {set}");
            if (moment < set.Begin || delete.End < moment) Assert.False(isThere, $"timed:{number} exists at {moment:O}: {set}, {delete}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(Member[] nodes)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        for (int at = 0; await timer.WaitForNextTickAsync() && !_stop.IsCancellationRequested; at++)
        {
            try
            {
                using var client = nodes[at % nodes.Length].Connect();
                while (await timer.WaitForNextTickAsync() && !_stop.IsCancellationRequested) await StepAsync(client);
            }
            catch (Exception broken) when (broken is IOException or SocketException or TimeoutException)
            {
                // The write in flight keeps its open end.
            }
        }
    }

    private async Task StepAsync(RespClient client)
    {
        int number = _sets.Count, old = number - Lag;
        _sets.Add(new Period(DateTime.UtcNow, DateTime.MaxValue));
        if ((await client.CallAsync("SET", $"timed:{number}", "v")).IsOk) _sets[number] = _sets[number] with { End = DateTime.UtcNow };
        if (old < 0 || old % 2 == 1 || _sets[old].End == DateTime.MaxValue) return;
        _deletes[old] = new Period(DateTime.UtcNow, DateTime.MaxValue);
        var deleted = await client.CallAsync("DEL", $"timed:{old}");
        if (deleted.Kind == ReplyKind.Error) return;
        Assert.Equal("1", deleted.Text);
        _deletes[old] = _deletes[old] with { End = DateTime.UtcNow };
    }

    /// <summary>A write without an acknowledgement never ends.</summary>
    private readonly record struct Period(DateTime Begin, DateTime End);
}
