using Cluster.Archive.Layout;
using Cluster.Archive.Upload;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Records;
using Cluster.Storage.Store;
using Cluster.TestSupport.Storage;

namespace Cluster.Archive.Tests.Support;

/// <summary>A shard whose replicas have different segment boundaries, with a list of all its committed records.</summary>
internal sealed class ReplicatedShard : IDisposable
{
    public static readonly Guid Cluster = new(9, 9, 9, new byte[8]);

    private readonly Random _random;
    private readonly StoreHarness[] _replicas;
    private Term _term = new(1);
    private ArchiveRest? _rest;

    public ReplicatedShard(int seed, int replicas = 2)
    {
        _random = new Random(seed);
        _replicas =
        [
            .. Enumerable.Range(0, replicas)
                .Select(i => new StoreHarness(seed + i, segmentBytes: 3000 + (1100 * i),
                merge: new MergeOptions { Ratio = 0.2, MinBytes = 1, FileBytes = 3000, BytesPerSecond = 1 << 30 }))
        ];
        Commit();
    }

    /// <summary>The records' bytes; the first is LSN 1.</summary>
    public List<byte[]> Committed { get; } = [];

    /// <summary>The time that writers see.</summary>
    public TimeSpan Clock { get; set; }

    public int Leader { get; private set; }

    public ShardStore Store => _replicas[Leader].Store;

    public ArchiveSource Source { get; private set; } = null!;

    /// <summary>Written and committed everywhere.</summary>
    public void Write(int count)
    {
        Append(count);
        Commit();
    }

    public void WriteLarge(int count, int bytes)
    {
        for (var i = 0; i < count; i++)
        {
            Store.AppendPut(_term, Now, session: default, StoreHarness.Bytes("large"), new byte[bytes], 0);
            Commit();
        }
    }

    /// <summary>That much time passes without a record, and the leader proves it. Returns the time, µs.</summary>
    public long Rest(TimeSpan time)
    {
        Clock += time;
        _rest = new ArchiveRest(0, _term, Store.LastLsn, Now - 1);
        return _rest.Value.Through;
    }

    /// <summary>Commits a time record.</summary>
    public void TellTime()
    {
        Store.AppendTime(_term, Now);
        Commit();
    }

    /// <summary>Appends records on the leader without replicating them.</summary>
    public void Append(int count)
    {
        for (var i = 0; i < count; i++)
            Store.AppendPut(_term, Now, session: default, StoreHarness.Bytes($"key:{_random.Next(50)}"), new byte[_random.Next(120)], 0);
        Flush(Leader);
    }

    /// <summary>Elects another replica in a new term and truncates the old leader's unreplicated records.</summary>
    public void FailOver()
    {
        var next = (Leader + 1) % _replicas.Length;
        if (Store.LastLsn > Store.CommitLsn)
            _replicas[Leader].TruncateStore(Store.CommitLsn);
        Leader = next;
        _term = _term.Next;
        Commit();
    }

    /// <summary>Merges and releases the leader's log below this LSN.</summary>
    public void Release(Lsn below)
    {
        for (var i = 0; i < 100 && Store.FirstLsn < below - 100; i++)
        {
            Store.ReleaseBelow(below);
            Write(1);
            _replicas[Leader].Idle(20);
            Store.ReclaimMemory();
        }
    }

    private long Now => _replicas[Leader].Now + (long)Clock.TotalMicroseconds;

    public void Dispose()
    {
        foreach (var replica in _replicas)
            replica.Dispose();
    }

    private void Commit()
    {
        if (Source is null || Source.Term != _term)
        {
            Store.AppendNoOp(_term, Now);
            Source = new ArchiveSource(Store, _term) { Rest = () => _rest };
        }

        Flush(Leader);
        for (var i = 0; i < _replicas.Length; i++)
        {
            var store = _replicas[i].Store;
            while (store.LastLsn < Store.LastLsn)
            {
                using var slice = Source.Read(store.LastLsn, 1 << 20)!;
                var bytes = new byte[slice.Length];
                slice.CopyTo(bytes);
                store.AppendEncoded(bytes, slice.Digest);
            }

            Flush(i);
            store.AdvanceCommit(Store.LastLsn);
        }

        while (Committed.Count < Store.CommitLsn.Value)
        {
            using var slice = Source.Read(new Lsn(Committed.Count), 1 << 20)!;
            for (var range = 0; range < slice.RangeCount; range++)
            {
                for (var rest = slice.Range(range); rest.Length > 0; rest = rest[RecordView.LengthAt(rest)..])
                    Committed.Add(rest[..RecordView.LengthAt(rest)].ToArray());
            }
        }
    }

    private void Flush(int replica)
    {
        _replicas[replica].Store.RequestFlush();
        _replicas[replica].Idle(2);
    }
}
