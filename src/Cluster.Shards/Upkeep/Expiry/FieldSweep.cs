using Cluster.Commands.Hashes;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>
/// Active expiry of hash fields on the leader (C34): submits a command for each timer that is due, one batch at a time. The batch is
/// served like a client's, so it may wait for the disk or follow the leadership. It changes nothing if it runs late or twice.
/// The trash of large removals has timers too, and is freed in the same way (C36).
/// </summary>
internal sealed class FieldSweep(ShardStore store, HybridClock clock, ShardQueue? queue, Func<bool> mayAppend) : ReplicaPart, IBatchOwner
{
    private const long PauseMicros = 100_000;
    private const long BusyPauseMicros = 5_000;
    private const long FailurePauseMicros = 1_000_000;
    private const int TimersPerRound = 256;

    /// <summary>About a thousand usual fields.</summary>
    private const int BytesPerRound = 16 << 10;

    private readonly List<ExpiredKey> _due = [];
    private readonly ArgumentList _command = new();
    private ExpiryCursor _cursor;
    private long _nextAt;
    private volatile bool _isUnderWay;
    private volatile bool _hasFailed;

    public override long DueAt => store.HasTimers && mayAppend() ? _nextAt : long.MaxValue;

    public override void Advance(long now)
    {
        if (now < DueAt) return;
        _nextAt = now + BusyPauseMicros;
        if (_isUnderWay || store.IsCongested) return;
        if (_hasFailed)
        {
            (_hasFailed, _nextAt) = (false, now + FailurePauseMicros);
            return;
        }

        _due.Clear();
        store.NextTimers(clock.Now, TimersPerRound, ref _cursor, _due);
        if (_due.Count > 0) Submit();
        else _nextAt = now + PauseMicros;
    }

    /// <summary>The timer of a failed command stays due. The evaluation has logged any cause other than load.</summary>
    public void Completed(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++) _hasFailed |= batch.ReplyTo(i).Kind == ReplyKind.Error;
        batch.Release();
        _isUnderWay = false;
    }

    private void Submit()
    {
        Span<byte> bytes = stackalloc byte[StrictInteger.LengthMax];
        bytes = bytes[..StrictInteger.Format(BytesPerRound / _due.Count, bytes)];
        var batch = CommandBatch.Rent();
        foreach (var timer in _due)
        {
            _command.Clear();
            _command.Add(FieldTimers.Sweep.NameBytes);
            _command.Add(PageKey.OfHash(timer.Hash).Span);
            _command.Add(bytes);
            batch.Arguments.AddCall(_command.Arguments, writes: false, protocol: 2);
        }

        (batch.Owner, _isUnderWay) = (this, true);
        if (!queue!.Submit(batch)) batch.Reject(ShardQueue.FullError);
    }
}
