using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace Cluster.Server.Hosting;

/// <summary>What SIGHUP does. A closing terminal sends it, and so do log rotation and service managers, which mean "reload".</summary>
internal enum HangUp
{
    Kills,
    Stops,
    IsIgnored,
}

/// <summary>Turns SIGTERM and Ctrl-C into a request to stop. A second signal ends the process at once.</summary>
internal sealed class StopSignals : IDisposable
{
    public const int SIGHUP = 1, SIGINT = 2, SIGTERM = 15;

    /// <summary>Wrappers such as timeout(1) signal both the process and its group. That is one request, not two.</summary>
    private static readonly TimeSpan EchoTime = TimeSpan.FromMilliseconds(500);

    private readonly List<PosixSignalRegistration> _registrations = [];
    private readonly Channel<int> _received = Channel.CreateBounded<int>(16);
    private readonly CancellationTokenSource _first = new();
    private readonly CancellationTokenRegistration _other;
    private CancellationTokenSource _repeated = new();
    private long _firstAt;

    /// <param name="other">A token that also asks to stop.</param>
    public StopSignals(CancellationToken other) : this(HangUp.Kills) => _other = other.Register(_first.Cancel);

    /// <param name="survivesRepeats">No signal ends the process. Further ones cancel <see cref="Next"/>.</param>
    public StopSignals(HangUp hangUp, bool survivesRepeats = false)
    {
        Register(PosixSignal.SIGINT, SIGINT, stops: true, survivesRepeats);
        Register(PosixSignal.SIGTERM, SIGTERM, stops: true, survivesRepeats);
        // This is Ctrl-Break, the only signal that a supervisor on Windows can aim at a group of processes.
        if (OperatingSystem.IsWindows()) Register(PosixSignal.SIGQUIT, SIGTERM, stops: true, survivesRepeats);
        // A closing terminal sends SIGHUP twice: through the shell and through the kernel.
        if (hangUp != HangUp.Kills) Register(PosixSignal.SIGHUP, SIGHUP, hangUp == HangUp.Stops, survivesRepeats: true);
    }

    public CancellationToken Token => _first.Token;

    /// <summary>Cancelled by the next signal that is not the first.</summary>
    public CancellationToken Next => Volatile.Read(ref _repeated).Token;

    /// <summary>The numbers of the signals, for passing them on to a child.</summary>
    public ChannelReader<int> Received => _received.Reader;

    public async Task WhenAskedAsync() => await Task.Delay(Timeout.Infinite, Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
        _other.Dispose();
    }

    private void Register(PosixSignal signal, int number, bool stops, bool survivesRepeats) =>
        _registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            bool isFirst = stops && Interlocked.CompareExchange(ref _firstAt, Stopwatch.GetTimestamp(), 0) == 0;
            context.Cancel = isFirst || survivesRepeats;
            if (isFirst) _first.Cancel();
            else if (stops && Stopwatch.GetElapsedTime(_firstAt) > EchoTime) Interlocked.Exchange(ref _repeated, new()).Cancel();
            _received.Writer.TryWrite(number);
        }));
}
