namespace Cluster.Node.Import;

/// <summary>Results go to stdout. Progress is one line on a terminal, and elsewhere a line now and then. Any thread.</summary>
internal sealed class ImportLog(TextWriter output, TextWriter errors) : IDisposable
{
    private const int LineMillis = 5000;

    private readonly ProgressLine _line = new(errors);
    private readonly Lock _lock = new();
    private long _shownAt = Environment.TickCount64;

    public void Say(string text)
    {
        lock (_lock)
        {
            _line.Dispose();
            output.WriteLine(text);
            output.Flush();
        }
    }

    public void Show(string progress)
    {
        lock (_lock)
        {
            _line.Show(progress);
            if (!Console.IsErrorRedirected || Environment.TickCount64 - _shownAt < LineMillis) return;
            _shownAt = Environment.TickCount64;
            errors.WriteLine(progress);
        }
    }

    public void Dispose() => _line.Dispose();
}
