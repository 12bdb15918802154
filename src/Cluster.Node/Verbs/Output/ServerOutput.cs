using System.Collections.Concurrent;
using System.Text;

namespace Cluster.Node.Verbs.Output;

/// <summary>
/// Non-blocking output for a server, which must serve and stop even if its output fails or is not read. A dedicated thread writes the
/// lines. Lines are dropped while the queue is full.
/// </summary>
internal sealed class ServerOutput : TextWriter
{
    private const int LinesMax = 10_000;

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private readonly BlockingCollection<string> _lines = new(LinesMax);
    private readonly Lock _closing = new();
    private readonly Thread _thread;

    /// <param name="to">Receives the lines.</param>
    /// <param name="errors">Receives the cause if standard output fails.</param>
    public ServerOutput(TextWriter to, TextWriter errors)
    {
        (Encoding, NewLine) = (to.Encoding, to.NewLine);
        _thread = new Thread(() => Pump(to, errors)) { IsBackground = true, Name = "output" };
        _thread.Start();
    }

    public override Encoding Encoding { get; }

    public override void Write(char value) => Write(value.ToString());

    public override void Write(string? value) => TryWrite(value ?? "");

    /// <summary>False if the queue is full or closed. A thread may outlive its server and still log.</summary>
    public bool TryWrite(string text)
    {
        lock (_closing) return !_lines.IsAddingCompleted && _lines.TryAdd(text);
    }

    public override void WriteLine(string? value) => Write(value + NewLine);

    protected override void Dispose(bool disposing)
    {
        lock (_closing) _lines.CompleteAdding();
        _thread.Join(DrainTimeout);
        base.Dispose(disposing);
    }

    private void Pump(TextWriter to, TextWriter errors)
    {
        foreach (string line in _lines.GetConsumingEnumerable())
        {
            try
            {
                to.Write(line);
                to.Flush();
            }
            catch (StandardOutputException e)
            {
                errors.WriteLine($"cluster: {e.Message}. The line was: {line.TrimEnd()}");
            }
        }
    }
}
