using Cluster.Actors.Dispatch;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.Execution.Sessions;

namespace Cluster.Server.Redis;

// The writer: answers the rounds in order.
internal sealed partial class RespConnection
{
    private Exception? _failure;

    /// <summary>A command was not served, was deferred or has blocked. A shard may then still have work of this session.</summary>
    private bool _hasLooseEnds;

    /// <summary>The rounds before this one have passed <see cref="OrderDeferredAsync"/>.</summary>
    private long _orderedUntil;

    /// <summary>A command is not answered yet, and not because the client is slow to read. Any thread.</summary>
    public bool OwesReply => Volatile.Read(ref _head) < Volatile.Read(ref _tail) && !_sink.IsFlushing;

    private bool IsHeadComplete => _head < Volatile.Read(ref _tail) && _ring[_head % RoundsMax]!.IsComplete;

    private async Task WriteAsync()
    {
        while (!_readerDone || _head < Volatile.Read(ref _tail))
        {
            // In this order, so that a push precedes the reply to any command that began after it.
            bool isComplete = IsHeadComplete;
            if (Volatile.Read(ref _pushes) is { } pushes) await SendPushesAsync(pushes, flushes: !isComplete).ConfigureAwait(false);
            if (!isComplete)
            {
                await _lane.Completed.WaitAsync().ConfigureAwait(false);
                continue;
            }

            var round = _ring[_head % RoundsMax]!;
            // A few bytes of PUBLISH or PUBSUB can take seconds, depending on the subscriptions.
            if (round.HasLate) await WorkLoop.LeaveAsync();
            Complete(round);
            try
            {
                if (round.LastStep is { } step) await step().ConfigureAwait(false);
                round.Report(services, session);
                if (_sink.IsClosed) DropUnread(round);
                else if (round.IsDeserted()) round.Drop();
                else if (round.IsMuted) await DiscardRepliesAsync(round).ConfigureAwait(false);
                else if (_lane.HasChainEnded || round.ReplyBytes > ReplySink.SliceBytes || round.MustStream)
                    await StreamAsync(round, _sink).ConfigureAwait(false);
                else round.Write(_sink.Buffer);
            }
            catch (Exception e)
            {
                Fail(round, e);
            }

            // Deferred commands may have been dropped with their replies. Later ones must not run without them.
            if (_sink.IsClosed && _lane.HasChainEnded) Abandon();
            if (_sink.Unconfirmed is not null && round.ChangesSubscriptions)
            {
                await ConfirmSubscriptionsAsync().ConfigureAwait(false);
            }
            else
            {
                if (_sink.Unconfirmed is not null) await _sink.ConfirmAsync().ConfigureAwait(false);
                Volatile.Write(ref _head, _head + 1);
            }

            if (IsHeadComplete && !_sink.IsFull) continue;
            // In one packet with the reply, so that a client's cache has dropped a key when its write returns.
            if (Volatile.Read(ref _pushes) is { Bytes: > 0 } caused) await SendPushesAsync(caused, flushes: false).ConfigureAwait(false);
            await _sink.FlushAsync().ConfigureAwait(false);
            WakeReaderForRoom();
        }

        if (EvictedBecause is not { } reason || _sink.IsClosed) return;
        var output = new RespOutput(_sink.Buffer, session.Protocol);
        output.Error("ERR closing the connection: " + reason);
        output.Flush();
        await _sink.FlushAsync().ConfigureAwait(false);
    }

    private void Complete(ReplyRound round)
    {
        for (int i = 0; i < round.Batches; i++) round.Batch(i).RejectReorderedReads();
        _hasLooseEnds = _hasLooseEnds || round.Blocks || _lane.HasChainEnded || round.HasUnserved();
        round.StopClock();
        if (!round.Blocks) services.Metrics.CommandDurations.Record(round.Duration, round.Commands);
        Volatile.Write(ref _replyBytesEach, round.ReplyBytes / round.Commands);
        _window.Complete(round.Cost, round.CostInFlight, round.Millis);
    }

    /// <summary>A partial reply may be in the pipe, so nothing more can be sent on this connection.</summary>
    private void Fail(ReplyRound round, Exception cause)
    {
        _failure = cause;
        round.Drop();
        Abandon();
    }

    private void WakeReaderForRoom()
    {
        if (Interlocked.Exchange(ref _readsAhead, 0) == 1) CancelRead();
        _roomAvailable.Set();
    }

    private async ValueTask StreamAsync(ReplyRound round, ReplySink sink)
    {
        if (_lane.HasChainEnded && _head >= _orderedUntil) await OrderDeferredAsync().ConfigureAwait(false);
        await round.StreamAsync(sink).ConfigureAwait(false);
        if (_sink.IsClosed) DropUnread(round);
        else round.Drop();
    }

    /// <summary>
    /// The client is gone, but its pipeline runs on. A command that was not served ends it: the rest would wait out an outage, one
    /// time-out for each round, and then overwrite newer writes.
    /// </summary>
    private void DropUnread(ReplyRound round)
    {
        round.KeepWatchTokens();
        bool hasUnserved = round.HasUnserved();
        if (hasUnserved) Abandon();
        round.RunRemainingLate(isComplete: !hasUnserved && !_lane.HasChainEnded);
        round.Drop();
    }

    /// <summary>Waits for everything in flight: only then is it known whether a command has passed a deferred one.</summary>
    private async ValueTask OrderDeferredAsync()
    {
        lock (_submitting) _orderedUntil = _tail; // I3
        var order = new DeferralOrder();
        for (long at = _head; at < _orderedUntil; at++)
        {
            var round = _ring[at % RoundsMax]!;
            while (!round.IsComplete) await _lane.Completed.WaitAsync().ConfigureAwait(false);
            for (int i = 0; i < round.Batches; i++) order.Visit(round.Batch(i));
        }
    }
}
