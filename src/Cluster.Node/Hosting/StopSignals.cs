using System.Runtime.InteropServices;

namespace Cluster.Node.Hosting;

/// <summary>SIGTERM and Ctrl-C request a graceful stop. A second signal ends the process immediately.</summary>
internal sealed class StopSignals : IDisposable
{
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private readonly bool _hasParent;

    /// <param name="hasParent">
    /// Under `cluster local` one Ctrl-C arrives twice, from the terminal and from the parent. So no signal ends such a node at once.
    /// A second Ctrl-C ends the parent, and the node with it.
    /// </param>
    /// <param name="stopsAtHangUp">
    /// `cluster local` ends with its terminal. A node ignores SIGHUP, which log rotation and service managers send as "reload".
    /// </param>
    public StopSignals(bool hasParent = false, bool stopsAtHangUp = false)
    {
        _hasParent = hasParent;
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Handle),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Handle),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, stopsAtHangUp ? Handle : static context => context.Cancel = true),
        ];
    }

    public Task Asked => _asked.Task;

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
    }

    private void Handle(PosixSignalContext context)
    {
        // A closing terminal sends SIGHUP twice: through the shell and through the kernel.
        context.Cancel = _asked.TrySetResult() || _hasParent || context.Signal == PosixSignal.SIGHUP;
    }
}
