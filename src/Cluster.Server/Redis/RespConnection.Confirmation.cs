using System.Buffers;
using Cluster.Actors.PubSub;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis;

// A change of subscriptions is answered when the other nodes know of it. That takes long if one of them has just failed. Later changes
// take effect meanwhile, because some clients do not wait for the reply before they cause a message. Only their replies are held.
internal sealed partial class RespConnection
{
    /// <summary>A round has ended, but its change is not confirmed. The reader takes only further changes of subscriptions.</summary>
    private volatile bool _isUnconfirmed;

    /// <summary>For a late command: no reply is sent, and no later command runs, until the other nodes have caught up.</summary>
    public void AwaitPeers(Broker broker) => _sink.Unconfirmed = broker;

    /// <summary>Ends the head round, whose replies are in the sink, and all changes of subscriptions that come during the wait.</summary>
    private async ValueTask ConfirmSubscriptionsAsync()
    {
        _isUnconfirmed = true;
        Volatile.Write(ref _head, _head + 1);
        while (_sink.Unconfirmed is not null)
        {
            var confirmed = _sink.ConfirmAsync();
            if (!confirmed.IsCompleted) confirmed.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_lane.Completed.Set);
            var held = new ArrayBufferWriter<byte>();
            while (!confirmed.IsCompleted)
            {
                WakeReaderForRoom();
                bool mayGoOn = IsHeadComplete && !_sink.IsClosed && held.WrittenCount < ReplySink.SliceBytes;
                if (mayGoOn && _ring[_head % RoundsMax] is { IsMuted: false } round) AnswerInto(held, round);
                else await _lane.Completed.WaitAsync().ConfigureAwait(false);
            }

            // The held replies need a confirmation of their own, for which the earlier ones must not wait.
            if (held.WrittenCount == 0) break;
            var next = _sink.Unconfirmed;
            _sink.Unconfirmed = null;
            await _sink.FlushAsync().ConfigureAwait(false);
            _sink.Unconfirmed = next;
            await _sink.WriteAsync(held.WrittenMemory).ConfigureAwait(false);
            await SendPushesAsync(Pushes, flushes: false).ConfigureAwait(false);
        }

        _isUnconfirmed = false;
    }

    private void AnswerInto(ArrayBufferWriter<byte> held, ReplyRound round)
    {
        Complete(round);
        try
        {
            round.Report(services, session);
            round.Write(held);
        }
        catch (Exception e)
        {
            Fail(round, e);
        }

        Volatile.Write(ref _head, _head + 1);
    }
}
