using Cluster.Shards.Replica;
using Cluster.Shards.Slots;

namespace Cluster.Shards.Retention;

/// <summary>
/// Serves committed records to change feeds on this node. A reader that is up to date may wait for more. One that meets damage waits for
/// the repair.
/// </summary>
internal sealed class RecordReaders(ReplicaContext context) : ReplicaPart
{
    private const int WaitersMax = 1024;
    private const double WaitMicrosMax = 60e6;

    /// <summary>Shorter than the time for which a change feed waits for its reply.</summary>
    private const long RepairMicrosMax = 10_000_000;

    private const long RetryMicros = 200_000;

    private readonly List<(long Until, ReadRecords Request, IShardMailbox ReplyTo)> _waiters = [];
    private long _dueAt = long.MaxValue;

    public override long DueAt => _dueAt;

    public void Read(ReadRecords request, IShardMailbox replyTo, long now)
    {
        if (request.HasMetDamage) AwaitRepair(request, replyTo, now);
        else if (IsReady(request) || request.Wait <= TimeSpan.Zero || _waiters.Count >= WaitersMax) Start(request, replyTo);
        else Wait(now + (long)Math.Min(request.Wait.TotalMicroseconds, WaitMicrosMax), request, replyTo);
    }

    /// <summary>Call it when the commit LSN has moved or time has passed.</summary>
    public void Settle(long now)
    {
        _dueAt = long.MaxValue;
        for (int i = _waiters.Count - 1; i >= 0; i--)
        {
            var (until, request, replyTo) = _waiters[i];
            if (!IsReady(request) && now < until)
            {
                _dueAt = Math.Min(_dueAt, until);
                continue;
            }

            _waiters.RemoveAt(i);
            Start(request, replyTo);
        }
    }

    public override void Tick(long now) => Settle(now);

    public override void Close()
    {
        foreach (var (_, request, replyTo) in _waiters) Reject(request, replyTo);
        _waiters.Clear();
    }

    private bool IsReady(ReadRecords request) => !request.HasMetDamage && request.After < context.Store.CommitLsn;

    private void Wait(long until, ReadRecords request, IShardMailbox replyTo)
    {
        _waiters.Add((until, request, replyTo));
        _dueAt = Math.Min(_dueAt, until);
    }

    /// <summary>The failed read has listed the damage, which starts the repair.</summary>
    private void AwaitRepair(ReadRecords request, IShardMailbox replyTo, long now)
    {
        long until = request.RepairDueAt ?? now + Math.Min(context.WriteTimeoutMicros, RepairMicrosMax);
        if (now < until && _waiters.Count < WaitersMax) Wait(now + RetryMicros, request with { RepairDueAt = until }, replyTo);
        else Reject(request, replyTo, ReadVerdict.Damaged);
    }

    private void Start(ReadRecords request, IShardMailbox replyTo)
    {
        if (!context.Workers.TryRun(new RecordRead(context.Shard, context.Store, request, replyTo, context.Mailbox)))
            Reject(request, replyTo);
    }

    private void Reject(ReadRecords request, IShardMailbox replyTo, ReadVerdict verdict = ReadVerdict.Unavailable) =>
        replyTo.Post(new CommittedRecords(context.Shard, verdict, request.After, request.Tag));
}
