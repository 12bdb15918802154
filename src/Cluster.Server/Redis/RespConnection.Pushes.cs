using Cluster.Actors.PubSub;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.PubSub;

namespace Cluster.Server.Redis;

// Subscriptions, and the pushes that the writer sends between replies.
internal sealed partial class RespConnection
{
    private PushQueue? _pushes;
    private long _roundsBegun;
    private volatile bool _hasEnded;

    /// <summary>Any thread.</summary>
    public PushQueue Pushes =>
        Volatile.Read(ref _pushes) ?? Interlocked.CompareExchange(ref _pushes, new PushQueue(this, _lane, services), null) ?? _pushes;

    /// <summary>The submitted rounds, and the one that the reader is filling.</summary>
    public long RoundsBegun => Volatile.Read(ref _roundsBegun);

    /// <summary>Null before the first command about subscriptions.</summary>
    public Subscriber? Subscriber { get; private set; }

    public bool IsSubscribed => Subscriber is { HasAny: true };

    public bool HasEnded => _hasEnded;

    /// <summary>A blocked command may wait for ever, so pushes pass it. Those that it causes itself follow its reply.</summary>
    private bool MayPushesPass => _head < Volatile.Read(ref _tail) && _ring[_head % RoundsMax] is { Blocks: true, IsComplete: false }
        && Blocked is { IsWaiting: true, MayWrite: false };

    public Subscriber SubscriberAt(Broker broker) => Subscriber ??= new Subscriber(broker, session, _lane, services);

    /// <summary>Counts memory that the node holds for this client. Any thread.</summary>
    public void Charge(long bytes) => _lane.Charge(bytes);

    /// <summary>For a late command whose replies count as pushes. They are sent even after CLIENT REPLY OFF.</summary>
    public void RunUnmuted(LateHandler handler, in LateCall call, ref RespOutput output)
    {
        if (!_ring[_head % RoundsMax]!.IsMuted || _sink.IsClosed)
        {
            handler(call, ref output);
            return;
        }

        var unmuted = new RespOutput(_sink.Buffer, output.Protocol);
        handler(call, ref unmuted);
        unmuted.Flush();
    }

    /// <summary>For a late command: writes the waiting pushes before its reply.</summary>
    public void WritePushes(ref RespOutput output)
    {
        while (Pushes.TryTake(_head + 1, out var segment))
        {
            output.Raw(segment.Bytes.AsSpan(0, segment.Length));
            Pushes.Release(segment);
        }
    }

    public void DropPushes()
    {
        while (Pushes.TryTake(_head + 1, out var segment)) Pushes.Release(segment);
    }

    /// <summary>Any thread. Closes the connection without a last reply, which could fall into the middle of a push.</summary>
    public void Drop(string reason)
    {
        Abandon();
        Evict(reason);
    }

    /// <summary>Stops all that causes pushes. No late command may be in flight.</summary>
    public void StopPushes()
    {
        Subscriber?.RemoveAll();
        TrackingCommands.Stop(services, session);
        if (session.IsMonitor) services.Monitors.Remove(Pushes);
        session.IsMonitor = false;
    }

    private async ValueTask SendPushesAsync(PushQueue pushes, bool flushes)
    {
        bool hasWritten = false;
        while (pushes.TryTake(MayPushesPass ? _head + 1 : _head, out var segment))
        {
            await _sink.WriteAsync(segment.Bytes.AsMemory(0, segment.Length)).ConfigureAwait(false);
            pushes.Release(segment);
            hasWritten = true;
        }

        if (hasWritten && flushes) await _sink.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Once per tick. Nothing else wakes the writer for a push that came just before its command began to wait.</summary>
    private void WakeForPassingPushes()
    {
        if (IsBlocked && Volatile.Read(ref _pushes) is { Bytes: > 0 }) _lane.Completed.Set();
    }

    private void EndPushes()
    {
        _hasEnded = true;
        StopPushes();
        Pushes.Close();
    }
}
