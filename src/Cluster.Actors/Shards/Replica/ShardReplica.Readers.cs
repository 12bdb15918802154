using Cluster.Actors.Slots;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

// Committed records for others on this node: archivers, readers of changes. What is not committed never leaves (DESIGN section 7); what lies where is the slot's concern, not this one's.
internal sealed partial class ShardReplica
{
    private const int ReadersMax = 1024;

    /// <summary>They have everything, and wait for more.</summary>
    private readonly List<(long Until, ReadRecords Request, IShardMailbox Asker)> _readers = [];

    private long _readersDueAt = long.MaxValue;

    public void Read(ReadRecords request, IShardMailbox asker)
    {
        long now = _clock.Now;
        if (request.After >= _store.CommitLsn && request.Wait > TimeSpan.Zero && _readers.Count < ReadersMax)
        {
            long until = now + (long)Math.Min(request.Wait.TotalMicroseconds, 60e6);
            _readers.Add((until, request, asker));
            _readersDueAt = Math.Min(_readersDueAt, until);
            return;
        }

        if (!_services.Workers.TryRun(new RecordRead(_shard, _store, request, asker)))
            asker.Post(new CommittedRecords(_shard, ReadVerdict.Unavailable, request.After, request.Tag));
    }

    private void SettleReaders(long now)
    {
        if (_readers.Count == 0) return;
        var commit = _store.CommitLsn;
        _readersDueAt = long.MaxValue;
        for (int i = _readers.Count - 1; i >= 0; i--)
        {
            var (until, request, asker) = _readers[i];
            if (request.After >= commit && now < until)
            {
                _readersDueAt = Math.Min(_readersDueAt, until);
                continue;
            }

            _readers.RemoveAt(i);
            Read(request with { Wait = TimeSpan.Zero }, asker);
        }
    }

    private void RefuseReaders()
    {
        foreach (var (_, request, asker) in _readers) asker.Post(new CommittedRecords(_shard, ReadVerdict.Unavailable, request.After, request.Tag));
        _readers.Clear();
    }
}
