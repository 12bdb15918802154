using System.Diagnostics;
using System.Globalization;

namespace Cluster.Bench.Sqlite;

/// <summary>A `sqlite` verb in a process of its own.</summary>
internal sealed class ChildProgram : IDisposable
{
    private readonly Process _process;
    private readonly Task<string[]> _log;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Dictionary<string, double> _peakMegabytes = new() { ["VmHWM:"] = 0, ["RssAnon:"] = 0 };
    private TimeSpan _processor;

    public ChildProgram(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, ["sqlite", .. arguments]) { RedirectStandardOutput = true, RedirectStandardError = true };
        _process = Process.Start(start)!;
        _log = Task.WhenAll(_process.StandardOutput.ReadToEndAsync(), _process.StandardError.ReadToEndAsync());
    }

    /// <summary>Samples the process until the condition holds, and describes what it has used.</summary>
    public async Task<string> WatchAsync(Func<bool> isDone)
    {
        while (TrySample() && !isDone()) await Task.Delay(20);
        if (!isDone()) throw new InvalidOperationException($"the program ended early: {string.Concat(await _log)}");
        return $"peak {_peakMegabytes["VmHWM:"]:F0} MB resident, {_peakMegabytes["RssAnon:"]:F0} MB anonymous, "
            + $"{_clock.Elapsed.TotalSeconds:F1} s, {_processor.TotalSeconds:F1} processor seconds";
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private bool TrySample()
    {
        try
        {
            foreach (string line in File.ReadLines($"/proc/{_process.Id}/status"))
            {
                if (line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is [var name, var kibibytes, "kB"]
                    && _peakMegabytes.TryGetValue(name, out double peak))
                    _peakMegabytes[name] = Math.Max(peak, long.Parse(kibibytes, CultureInfo.InvariantCulture) * 1024 / 1e6);
            }

            _processor = _process.TotalProcessorTime;
            return true;
        }
        catch (Exception) when (_process.WaitForExit(TimeSpan.FromSeconds(1)))
        {
            return false;
        }
    }
}
