using System.Globalization;

namespace Cluster.Node.Verbs.Output;

/// <summary>A progress line on stderr, updated in place and erased at the end. It is shown only if stderr is a terminal.</summary>
internal sealed class ProgressLine : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly TextWriter? _terminal;
    private readonly TimeProvider _time;
    private long _reportedAt;
    private int _width;

    public ProgressLine(TextWriter errors)
        : this(ReferenceEquals(errors, Console.Error) && !Console.IsErrorRedirected ? errors : null, TimeProvider.System)
    {
    }

    internal ProgressLine(TextWriter? terminal, TimeProvider time)
    {
        _terminal = terminal;
        _time = time;
        _reportedAt = time.GetTimestamp();
    }

    private bool IsDue => _terminal is not null && _time.GetElapsedTime(_reportedAt) >= Interval;

    public void Show(string what, long done, long total)
    {
        if (!IsDue) return;
        double percent = total == 0 ? 100 : Math.Min(100.0, 100.0 * done / total);
        Show(string.Create(CultureInfo.InvariantCulture, $"{what}: {percent:F1} % of {total >> 20} MiB"));
    }

    public void Show(string text)
    {
        if (!IsDue) return;
        _reportedAt = _time.GetTimestamp();
        _terminal!.Write("\r" + text.PadRight(_width));
        _width = text.Length;
    }

    public void Dispose()
    {
        if (_width > 0) _terminal!.Write("\r" + new string(' ', _width) + "\r");
        _width = 0;
    }
}
