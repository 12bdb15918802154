namespace Cluster.Server.Redis;

// While a command waits, the reader goes on reading. Nothing else would show that the client has gone.
internal sealed partial class RespConnection
{
    /// <inheritdoc cref="CommandRouter.Blocked"/>
    public BlockedCall? Blocked => _commands.Blocked;

    /// <summary>It waits in a blocking command, or for the end of a pause. Any thread.</summary>
    public bool IsBlocked => IsPaused || Blocked is { IsWaiting: true };

    /// <summary>The reader can take no more, so it would miss a close, and the command would take an element for nobody.</summary>
    public bool WaitsUnwatched => Blocked is { IsWaiting: true } && _received.Length >= ReadAheadBytesMax;

    private void BeginStopping()
    {
        if (_commands.EndWaits(WaitEnd.NodeStops)) _dropsInput = true;
        CancelRead();
    }
}
