using Cluster.Actors.Slots;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>Serves committed records to archivers and change feeds on this node. A reader that is up to date may wait for more.</summary>
internal sealed class RecordReaders(int shard, ShardStore store, IBlockingWorkers workers)
{
    private const int WaitersMax = 1024;
    private const double WaitMicrosMax = 60e6;

    private readonly List<(long Until, ReadRecords Request, IShardMailbox ReplyTo)> _waiters = [];

    public long DueAt { get; private set; } = long.MaxValue;

    public void Read(ReadRecords request, IShardMailbox replyTo, long now)
    {
        if (request.After < store.CommitLsn || request.Wait <= TimeSpan.Zero || _waiters.Count >= WaitersMax)
        {
            Start(request, replyTo);
            return;
        }

        long until = now + (long)Math.Min(request.Wait.TotalMicroseconds, WaitMicrosMax);
        _waiters.Add((until, request, replyTo));
        DueAt = Math.Min(DueAt, until);
    }

    /// <summary>Call it when the commit LSN has moved or time has passed.</summary>
    public void Settle(long now)
    {
        DueAt = long.MaxValue;
        for (int i = _waiters.Count - 1; i >= 0; i--)
        {
            var (until, request, replyTo) = _waiters[i];
            if (request.After >= store.CommitLsn && now < until)
            {
                DueAt = Math.Min(DueAt, until);
                continue;
            }

            _waiters.RemoveAt(i);
            Start(request, replyTo);
        }
    }

    public void Close()
    {
        foreach (var (_, request, replyTo) in _waiters) Reject(request, replyTo);
        _waiters.Clear();
    }

    private void Start(ReadRecords request, IShardMailbox replyTo)
    {
        if (!workers.TryRun(new RecordRead(shard, store, request, replyTo))) Reject(request, replyTo);
    }

    private void Reject(ReadRecords request, IShardMailbox replyTo) =>
        replyTo.Post(new CommittedRecords(shard, ReadVerdict.Unavailable, request.After, request.Tag));
}
