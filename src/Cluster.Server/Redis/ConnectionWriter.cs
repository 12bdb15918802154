using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.PubSub;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.PubSub;
using Cluster.Shards.Threads;
using ClusterConnections;

namespace Cluster.Server.Redis;

/// <summary>
/// The writing half of a connection. It sends the replies of complete rounds in order, and pushes between them. Shards complete rounds in
/// any order, so it waits only for the oldest.
/// </summary>
internal sealed class ConnectionWriter(
    RespConnection connection, RespServices services, RoundRing ring, ConnectionLane lane, PipeWriter transport)
{
    /// <summary>Takes the bytes of dropped replies, which must not count as sent.</summary>
    private static readonly RespMetrics Unsent = new();

    /// <summary>The rounds before this one have passed <see cref="OrderDeferredAsync"/>.</summary>
    private long _orderedUntil;

    /// <summary>A round has ended, but its change is not confirmed. The reader takes only further changes of subscriptions.</summary>
    private volatile bool _isUnconfirmed;

    private ReplySink? _mutedSink;
    private long _replyBytesEach;
    private volatile bool _hasInputEnded;

    public ReplySink Sink { get; } = new(transport, services.Metrics);

    public PipelineWindow Window { get; } = new(services.Options.WriteTimeout);

    /// <summary>Why a reply could not be written.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>A command was not served, was deferred or has blocked. A shard may then still have work of this session.</summary>
    public bool HasLooseEnds { get; private set; }

    /// <inheritdoc cref="_isUnconfirmed"/>
    public bool IsUnconfirmed => _isUnconfirmed;

    /// <summary>The average of the last round. Any thread.</summary>
    public long ReplyBytesEach => Volatile.Read(ref _replyBytesEach);

    /// <summary>A blocked command may wait for ever, so pushes pass it. Those that it causes itself follow its reply.</summary>
    private bool MayPushesPass => !ring.IsEmpty && ring[ring.Head] is { Blocks: true, IsComplete: false }
        && connection.Blocked is { IsWaiting: true, MayWrite: false };

    /// <summary>Ends after <see cref="EndInput"/>, when every submitted round is complete.</summary>
    public async Task RunAsync()
    {
        while (!_hasInputEnded || !ring.IsEmpty)
        {
            // In this order, so that a push precedes the reply to any command that began after it.
            bool isComplete = ring.IsHeadComplete;
            if (connection.OpenedPushes is { } pushes) await SendPushesAsync(pushes, flushes: !isComplete).ConfigureAwait(false);
            if (!isComplete)
            {
                await lane.Completed.WaitAsync().ConfigureAwait(false);
                continue;
            }

            var round = ring[ring.Head];
            // A few bytes of PUBLISH or PUBSUB can take seconds, depending on the subscriptions.
            if (round.Plan.HasLate) await WorkLoop.LeaveAsync();
            Complete(round);
            try
            {
                if (round.LastStep is { } step) await step().ConfigureAwait(false);
                round.Statistics.Report(services, connection.Session);
                if (Sink.IsClosed) DropUnread(round);
                else if (round.IsDeserted()) round.Drop();
                else if (round.IsMuted) await DiscardRepliesAsync(round).ConfigureAwait(false);
                else if (lane.HasChainEnded || round.ReplyBytes > ReplySink.SliceBytes || round.MustStream)
                    await StreamAsync(round, Sink).ConfigureAwait(false);
                else round.Writer.Write(Sink.Buffer);
            }
            catch (Exception e)
            {
                Fail(round, e);
            }

            // Deferred commands may have been dropped with their replies. Later ones must not run without them.
            if (Sink.IsClosed && lane.HasChainEnded) connection.Close();
            if (Sink.Unconfirmed is not null && round.ChangesSubscriptions)
            {
                await ConfirmSubscriptionsAsync().ConfigureAwait(false);
            }
            else
            {
                if (Sink.Unconfirmed is not null) await Sink.ConfirmAsync().ConfigureAwait(false);
                ring.AdvanceHead();
            }

            if (ring.IsHeadComplete && !Sink.IsFull) continue;
            // In one packet with the reply, so that a client's cache has dropped a key when its write returns.
            if (connection.OpenedPushes is { Bytes: > 0 } caused) await SendPushesAsync(caused, flushes: false).ConfigureAwait(false);
            await Sink.FlushAsync().ConfigureAwait(false);
            connection.WakeReaderForRoom();
        }

        if (connection.EvictedBecause is not { } reason || Sink.IsClosed) return;
        var output = new RespOutput(Sink.Buffer, connection.Session.Protocol);
        output.Error($"{FixedWording.ClosingConnection}: {reason}");
        output.Flush();
        await Sink.FlushAsync().ConfigureAwait(false);
    }

    public void EndInput()
    {
        _hasInputEnded = true;
        lane.Completed.Set();
    }

    /// <summary>For a late command: no reply is sent, and no later command runs, until the other nodes have caught up.</summary>
    public void AwaitPeers(Broker broker) => Sink.Unconfirmed = broker;

    /// <summary>For a late command whose replies count as pushes. They are sent even after CLIENT REPLY OFF.</summary>
    public void RunUnmuted(LateHandler handler, in LateCall call, ref RespOutput output)
    {
        if (!ring[ring.Head].IsMuted || Sink.IsClosed)
        {
            handler(call, ref output);
            return;
        }

        var unmuted = new RespOutput(Sink.Buffer, output.Protocol);
        handler(call, ref unmuted);
        unmuted.Flush();
    }

    /// <summary>For a late command: writes the waiting pushes before its reply.</summary>
    public void WritePushes(ref RespOutput output)
    {
        while (connection.Pushes.TryTake(ring.Head + 1, out var segment))
        {
            output.Raw(segment.Bytes.AsSpan(0, segment.Length));
            connection.Pushes.Release(segment);
        }
    }

    public void DropPushes()
    {
        while (connection.Pushes.TryTake(ring.Head + 1, out var segment)) connection.Pushes.Release(segment);
    }

    private void Complete(ReplyRound round)
    {
        HasLooseEnds = HasLooseEnds || round.Blocks || lane.HasChainEnded || round.HasUnserved();
        round.Statistics.StopClock();
        if (!round.Blocks) services.Metrics.CommandDurations.Record(round.Statistics.Duration, round.Commands);
        Volatile.Write(ref _replyBytesEach, round.ReplyBytes / round.Commands);
        Window.Complete(round.Cost, round.CostInFlight, round.Millis);
    }

    /// <summary>A partial reply may be in the pipe, so nothing more can be sent on this connection.</summary>
    private void Fail(ReplyRound round, Exception cause)
    {
        Failure = cause;
        round.Drop();
        connection.Close();
    }

    private async ValueTask StreamAsync(ReplyRound round, ReplySink sink)
    {
        if (lane.HasChainEnded && ring.Head >= _orderedUntil) await OrderDeferredAsync().ConfigureAwait(false);
        await new ReplyStream(round).StreamAsync(sink).ConfigureAwait(false);
        if (Sink.IsClosed) DropUnread(round);
        else round.Drop();
    }

    /// <summary>
    /// The client is gone, but its pipeline runs on. A command that was not served ends it: the rest would wait out an outage, one
    /// time-out for each round, and then overwrite newer writes.
    /// </summary>
    private void DropUnread(ReplyRound round)
    {
        round.Writer.KeepWatchTokens();
        bool hasUnserved = round.HasUnserved();
        if (hasUnserved) connection.Close();
        round.Writer.RunRemainingLate(isComplete: !hasUnserved && !lane.HasChainEnded);
        round.Drop();
    }

    /// <summary>Waits for everything in flight: only then is it known whether a command has passed a deferred one.</summary>
    private async ValueTask OrderDeferredAsync()
    {
        lock (ring.Submitting) _orderedUntil = ring.Tail; // RespConnection.I3
        var order = new DeferralOrder();
        for (long at = ring.Head; at < _orderedUntil; at++)
        {
            var round = ring[at];
            while (!round.IsComplete) await lane.Completed.WaitAsync().ConfigureAwait(false);
            for (int i = 0; i < round.Batches; i++) order.Visit(round.Batch(i));
        }
    }

    /// <summary>The replies are produced as usual, because deferred commands run only when theirs are due.</summary>
    private async ValueTask DiscardRepliesAsync(ReplyRound round)
    {
        string? reply = round.UnmutingReply;
        await StreamAsync(round, _mutedSink ??= new ReplySink(PipeWriter.Create(Stream.Null), Unsent)).ConfigureAwait(false);
        await _mutedSink.FlushAsync().ConfigureAwait(false);
        if (reply is not null) await Sink.WriteAsync(Encoding.ASCII.GetBytes(reply)).ConfigureAwait(false);
    }

    private async ValueTask SendPushesAsync(PushQueue pushes, bool flushes)
    {
        bool hasWritten = false;
        while (pushes.TryTake(MayPushesPass ? ring.Head + 1 : ring.Head, out var segment))
        {
            await Sink.WriteAsync(segment.Bytes.AsMemory(0, segment.Length)).ConfigureAwait(false);
            pushes.Release(segment);
            hasWritten = true;
        }

        if (hasWritten && flushes) await Sink.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Ends the head round, whose replies are in the sink, and all changes of subscriptions that come during the wait.
    /// A change is answered when the other nodes know of it, which takes long if one of them has just failed. Later changes take effect
    /// meanwhile, because some clients do not wait for the reply before they cause a message. Only their replies are held.
    /// </summary>
    private async ValueTask ConfirmSubscriptionsAsync()
    {
        _isUnconfirmed = true;
        ring.AdvanceHead();
        while (Sink.Unconfirmed is not null)
        {
            var confirmed = Sink.ConfirmAsync();
            if (!confirmed.IsCompleted) confirmed.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(lane.Completed.Set);
            var held = new ArrayBufferWriter<byte>();
            while (!confirmed.IsCompleted)
            {
                connection.WakeReaderForRoom();
                bool mayGoOn = ring.IsHeadComplete && !Sink.IsClosed && held.WrittenCount < ReplySink.SliceBytes;
                if (mayGoOn && ring[ring.Head] is { IsMuted: false } round) AnswerInto(held, round);
                else await lane.Completed.WaitAsync().ConfigureAwait(false);
            }

            // The held replies need a confirmation of their own, for which the earlier ones must not wait.
            if (held.WrittenCount == 0) break;
            var next = Sink.Unconfirmed;
            Sink.Unconfirmed = null;
            await Sink.FlushAsync().ConfigureAwait(false);
            Sink.Unconfirmed = next;
            await Sink.WriteAsync(held.WrittenMemory).ConfigureAwait(false);
            await SendPushesAsync(connection.Pushes, flushes: false).ConfigureAwait(false);
        }

        _isUnconfirmed = false;
    }

    private void AnswerInto(ArrayBufferWriter<byte> held, ReplyRound round)
    {
        Complete(round);
        try
        {
            round.Statistics.Report(services, connection.Session);
            round.Writer.Write(held);
        }
        catch (Exception e)
        {
            Fail(round, e);
        }

        ring.AdvanceHead();
    }
}
