using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

// While a command waits, the reader goes on reading. Nothing else would show that the client has gone.
internal sealed partial class RespConnection
{
    /// <summary>Behind more input than this, a disconnect is noticed only after the wait.</summary>
    private const int BlockedInputBytesMax = 1 << 20;

    /// <inheritdoc cref="CommandRouter.Blocked"/>
    public BlockedCall? Blocked => _commands.Blocked;

    /// <summary>It waits in a blocking command, or for the end of a pause. Any thread.</summary>
    public bool IsBlocked => IsPaused || Blocked is { IsWaiting: true };

    private bool WatchesForDisconnect => Blocked is not null && _received.Length < BlockedInputBytesMax;

    private void BeginStopping()
    {
        if (_commands.EndWaits(WaitEnd.NodeStops)) _dropsInput = true;
        CancelRead();
    }
}
