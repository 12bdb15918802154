using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>SIGINT and SIGTERM as cancellations. SIGHUP is only passed on.</summary>
internal sealed class ShutdownSignals : IDisposable
{
    /// <summary>Wrappers such as timeout(1) signal both the process and its group. That is one request, not two.</summary>
    private static readonly TimeSpan EchoTime = TimeSpan.FromMilliseconds(500);

    private readonly PosixSignalRegistration[] _registrations;
    private readonly Channel<int> _received = Channel.CreateBounded<int>(16);
    private readonly CancellationTokenSource _first = new();
    private CancellationTokenSource _repeated = new();
    private long _firstAt;

    public ShutdownSignals() =>
        _registrations = [Register(PosixSignal.SIGHUP, 1), Register(PosixSignal.SIGINT, 2), Register(PosixSignal.SIGTERM, 15)];

    /// <summary>The system's numbers of the signals.</summary>
    public ChannelReader<int> Received => _received.Reader;

    public CancellationToken First => _first.Token;

    /// <summary>Cancelled by the next signal that is not the first.</summary>
    public CancellationToken Next => Volatile.Read(ref _repeated).Token;

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
    }

    private PosixSignalRegistration Register(PosixSignal signal, int number) => PosixSignalRegistration.Create(signal, context =>
    {
        context.Cancel = true;
        if (signal != PosixSignal.SIGHUP)
        {
            if (Interlocked.CompareExchange(ref _firstAt, Stopwatch.GetTimestamp(), 0) == 0) _first.Cancel();
            else if (Stopwatch.GetElapsedTime(_firstAt) > EchoTime) Interlocked.Exchange(ref _repeated, new()).Cancel();
        }

        _received.Writer.TryWrite(number);
    });
}
