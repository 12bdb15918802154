using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;

namespace Cluster.Shards.Followers;

/// <summary>
/// How a replica follows its leader's log. It receives the records, or a snapshot if they are gone. It knows how far behind it is, and it
/// fences a log that differs.
/// </summary>
internal sealed class LogFollower : ReplicaPart
{
    private readonly ReplicaContext _context;
    private readonly LocalShard _local;

    public LogFollower(ReplicaContext context, ShardServices services, LocalShard local, Bookmarks bookmarks)
    {
        (_context, _local) = (context, local);
        var fetch = new SnapshotFetch(local, services, context.Mailbox, context.Logger, context.Store.Memory);
        Freshness = new Freshness(context.Store, context.Core, context.Cell, context.Self);
        Resync = new Resync(context, local, fetch, bookmarks);
        Records = new RecordReceiver(context, Freshness, Resync);
        LargeValues = new LargeValueReceiver(context);
        Divergence = new Divergence(context, local);
    }

    public Freshness Freshness { get; }

    public Resync Resync { get; }

    public RecordReceiver Records { get; }

    public LargeValueReceiver LargeValues { get; }

    public Divergence Divergence { get; }

    public override long DueAt => Resync.DueAt;

    public void Start(long now)
    {
        Divergence.RestoreMark();
        Resync.Start(now);
    }

    /// <summary>Takes over the message.</summary>
    public void Receive(Guid from, PullAnswerMessage message, long now)
    {
        if (message.Bytes is not RecordByReference reference)
        {
            Records.Receive(from, message, now);
            return;
        }

        if (!LargeValues.TryBeginJoin(from, message.Answer, reference))
            Records.Receive(from, new PullAnswerMessage(message.Answer, bytes: null), now);
        message.Release();
    }

    public void TruncateAfter(Lsn last)
    {
        long records = _context.Store.LastLsn - last;
        _context.Cell.Counters.Truncate(records);
        _context.Logger.Warning("truncating the log after LSN {Lsn}: {Records} records were never committed", last.Value, records);
        Records.DropParts();
        _local.Truncate(last);
    }

    public override void Tick(long now)
    {
        LargeValues.Tick(now);
        Resync.Tick(now);
    }

    public override void BeginLeading(Term term, long now) => Freshness.BeginLeading();

    public override void Stop(long now)
    {
        Resync.Close();
        Records.DropParts();
    }

    public override void Close() => LargeValues.Close();
}
