using System.Globalization;

namespace Cluster.Scenarios.Harness;

/// <summary>Gives a node the settings that .NET derives from a container's memory limit, and watches what the kernel would count.</summary>
internal sealed class Container : IAsyncDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(5));
    private readonly Task _watching;

    public Container(Member node, int mebibytes)
    {
        node.Variables["DOTNET_GCTotalPhysicalMemory"] = $"{(long)mebibytes << 20:X}";
        node.Variables["DOTNET_GCHeapHardLimit"] = $"{(long)mebibytes * 3 / 4 << 20:X}";
        _watching = Task.Run(() => WatchAsync(node));
    }

    /// <summary>The most anonymous memory that any process of the node has had.</summary>
    public long PeakMebibytes { get; private set; }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _watching;
    }

    /// <summary>0 if the node does not run.</summary>
    private static long MebibytesOf(Member node)
    {
        try
        {
            var lines = node.Process is { } process ? File.ReadLines($"/proc/{process.Id}/status") : [];
            string? line = lines.FirstOrDefault(text => text.StartsWith("RssAnon:", StringComparison.Ordinal));
            return line is null ? 0 : long.Parse(line["RssAnon:".Length..^"kB".Length], CultureInfo.InvariantCulture) >> 10;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            return 0;
        }
    }

    private async Task WatchAsync(Member node)
    {
        while (await _timer.WaitForNextTickAsync()) PeakMebibytes = Math.Max(PeakMebibytes, MebibytesOf(node));
    }
}
