using System.Net.Sockets;
using System.Text.Json;

namespace Cluster.Scenarios.Harness;

/// <summary>Reads the changes of shard 0 from a slot. It moves to the next node when a connection ends.</summary>
internal sealed class ChangeCollector : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly Dictionary<string, string> _values = [];
    private readonly NodeGroup _cluster;
    private readonly string _slot;
    private readonly Task _running;
    private long _newest;

    public ChangeCollector(NodeGroup cluster, string slot, string first)
    {
        _cluster = cluster;
        _slot = slot;
        _running = Task.Run(() => RunAsync(Array.FindIndex(cluster.All, node => node.Name == first)));
    }

    /// <summary>All changes through this LSN have been received.</summary>
    public long UpTo { get; private set; }

    public int Changes { get; private set; }

    public int Repeated { get; private set; }

    public int Connections { get; private set; }

    public string? LastOf(string key)
    {
        lock (_lock) return _values.GetValueOrDefault(key);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _running.GetAwaiter().GetResult();
        _stop.Dispose();
    }

    private async Task RunAsync(int at)
    {
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!_stop.IsCancellationRequested)
        {
            var node = _cluster.All[at++ % _cluster.All.Length];
            try
            {
                using var response = await http.GetAsync(
                    $"http://{node.Host.Address}:{node.HttpPort}/api/changes/{_slot}?shard=0", HttpCompletionOption.ResponseHeadersRead,
                    _stop.Token);
                if (!response.IsSuccessStatusCode) throw new IOException(response.StatusCode.ToString());
                Connections++;
                using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(_stop.Token));
                while (await lines.ReadLineAsync(_stop.Token) is { } line) Take(line);
            }
            catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
            {
                // The node is down or stopping. Try the next one.
                await pause.WaitForNextTickAsync(CancellationToken.None);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private void Take(string line)
    {
        using var json = JsonDocument.Parse(line);
        var root = json.RootElement;
        if (root.TryGetProperty("error", out _)) return;
        lock (_lock)
        {
            if (root.TryGetProperty("upTo", out var end))
            {
                UpTo = Math.Max(UpTo, end.GetInt64());
                return;
            }

            Changes++;
            long lsn = root.GetProperty("lsn").GetInt64();
            if (lsn <= _newest)
            {
                // Delivery is at least once: a new connection starts at the slot's position.
                Repeated++;
                return;
            }

            _newest = lsn;
            if (root.GetProperty("op").GetString() == "put")
                _values[root.GetProperty("key").GetString()!] = root.GetProperty("value").GetString()!;
        }
    }
}
