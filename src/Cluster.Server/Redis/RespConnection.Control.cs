using System.IO.Pipelines;
using System.Text;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis;

// What CLIENT PAUSE, CLIENT REPLY and the output limits do to a connection.
internal sealed partial class RespConnection
{
    /// <summary>Takes the bytes of dropped replies, which must not count as sent.</summary>
    private static readonly RespMetrics Unsent = new();

    private volatile bool _isPaused;
    private ReplySink? _mutedSink;
    private long _ticksAboveSoftLimit;

    public ClientSession Session => session;

    /// <summary>The next command waits for the end of a pause.</summary>
    public bool IsPaused => _isPaused;

    /// <summary>Any thread.</summary>
    public void WakeReader() => _roomAvailable.Set();

    /// <summary>Once per tick. A client that reads its replies as they come is never above a limit.</summary>
    public bool ExceedsOutputLimit(ClientLimits limits)
    {
        var limit = IsSubscribed ? limits.SoftPushLimit : limits.ReplyBuffer;
        long bytes = !_sink.IsFlushing ? 0 : IsSubscribed ? Pushes.Bytes : HeldBytes - _inputBytes;
        _ticksAboveSoftLimit = limit.SoftBytes > 0 && bytes >= limit.SoftBytes ? _ticksAboveSoftLimit + 1 : 0;
        return (limit.HardBytes > 0 && bytes >= limit.HardBytes) || (_ticksAboveSoftLimit - 1) * ClientGuard.TickInterval >= limit.SoftTime;
    }

    /// <summary>A client that has not authenticated is not held, so that it still times out.</summary>
    private bool Pauses(CommandArguments arguments) =>
        session.IsKnown && services.Pause.Holds(arguments, _commands.Transaction is { IsOpen: true } open ? open : null);

    /// <summary>The replies are produced as usual, because deferred commands run only when theirs are due.</summary>
    private async ValueTask DiscardRepliesAsync(ReplyRound round)
    {
        string? reply = round.UnmutingReply;
        await StreamAsync(round, _mutedSink ??= new ReplySink(PipeWriter.Create(Stream.Null), Unsent)).ConfigureAwait(false);
        await _mutedSink.FlushAsync().ConfigureAwait(false);
        if (reply is not null) await _sink.WriteAsync(Encoding.ASCII.GetBytes(reply)).ConfigureAwait(false);
    }
}
