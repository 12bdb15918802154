using Cluster.Storage.Slots;
using Cluster.Storage.Tests.Keys.Hints;
using Cluster.Storage.Tests.Keys.Merge;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Slots;

/// <summary>
/// A random run of a replica whose log is retained only by slots: writes, slot records, commits, truncations, merges and crashes. The model
/// is the list of slot records.
/// </summary>
internal sealed class StoreSlotLife : IDisposable
{
    private static readonly string[] Names = ["a", "archive", "changes"];

    private static readonly string[] Points =
    [
        "release.unlinked", "release.unlinked", "release.unlinked", "merge.source-unlinked", "merge.data-written", "merge.data-durable",
            "merge.data-renamed", "seal.renamed", "seal.state-saved", "batch.written", "segment.created",
        "hint.written", "cut.truncated",
    ];

    private readonly Random _random;
    private readonly List<(Lsn Lsn, long Timestamp, byte[] Payload)> _records = [];
    private HintBench _bench;
    private int _restarts;

    public StoreSlotLife(int seed)
    {
        _random = new Random(seed);
        _bench = new HintBench(new LogBench(seed) { SegmentBytes = 3000 });
        Open();
    }

    public ShardStore Store => _bench.Store;

    public int Crashes { get; private set; }

    public int Truncations { get; private set; }

    public HashSet<string> CrashedAt { get; } = [];

    public void Step()
    {
        var points = _bench.Bench.CrashPoints;
        if (points.CrashAt is null && _random.Next(8) == 0)
            (points.CrashAt, points.SkipCount) = (Points[_random.Next(Points.Length)], _random.Next(3));
        try
        {
            Act();
        }
        catch (Exception error) when (error is SimulatedCrashException || _bench.Bench.Files.IsHalted)
        {
            Crash();
        }
    }

    public void Check()
    {
        var (committed, newest) = (ReplicationSlotTable.Empty, ReplicationSlotTable.Empty);
        foreach (var (lsn, timestamp, payload) in _records)
        {
            newest = newest.Apply(lsn, timestamp, payload);
            committed = lsn <= Store.CommitLsn ? newest : committed;
        }

        var slots = Store.ReplicationSlots;
        Assert.Equal(ReplicationSlotTableCodec.Encode(committed), ReplicationSlotTableCodec.Encode(slots.Committed));
        Assert.Equal(ReplicationSlotTableCodec.Encode(newest), ReplicationSlotTableCodec.Encode(slots.Newest));
        foreach (var table in (ReplicationSlotTable[])[committed, newest])
        {
            foreach (var slot in table.Slots)
                Assert.True(
                    !slot.IsValid || Store.FirstLsn <= slot.Restart,
                    $"slot {slot.Name} needs {slot.Restart}, the log begins with {Store.FirstLsn}");
        }

        if (committed.Floor > Store.CommitLsn)
            return;
        // The record must really be readable.
        using var reader = Store.ReadCommitted(committed.Floor - 1);
        Assert.True(reader.MoveNext());
    }

    /// <summary>Restarts on the surviving disk content and checks it.</summary>
    public void Crash()
    {
        Crashes++;
        var dead = _bench.Bench;
        if (dead.Files.IsHalted && dead.CrashPoints.CrashAt is { } point)
            CrashedAt.Add(point);
        var powerLoss = _random.Next(2) == 0;
        _bench = _bench.Crash(powerLoss, _random, ++_restarts);
        Open();
        Check();
    }

    public void Dispose() => _bench.Dispose();

    private void Act()
    {
        switch (_random.Next(12))
        {
            case 0:
                Crash();
                break;
            case 1:
                Truncate();
                break;
            case <= 4:
                Store.AdvanceCommit(Store.CommitLsn + _random.NextInt64(Store.LastLsn - Store.CommitLsn + 1));
                MergeBench.Settle(_bench, new Lsn(long.MaxValue));
                Check();
                break;
            case <= 7:
                AppendSlots();
                break;
            default:
                for (var i = _random.Next(25); i > 0; i--)
                    Store.AppendPut(
                        _bench.Bench.Term, Now, session: default, BitConverter.GetBytes(_random.Next(60)), new byte[_random.Next(200)]);
                if (_random.Next(2) == 0)
                    _bench.Flush();
                break;
        }
    }

    private long Now => 1000 + Store.LastLsn.Value;

    private void AppendSlots()
    {
        var slots = Store.ReplicationSlots.Newest.Slots;
        var any = new Lsn(_random.NextInt64(Store.LastLsn.Value + 5));
        var operation = slots.IsEmpty || _random.Next(4) == 0
            ? SlotOperation.Create(Names[_random.Next(Names.Length)], ReplicationSlotKind.Archiver, any)
            : (_random.Next(9), slots[_random.Next(slots.Length)]) switch
            {
                (0, var slot) => SlotOperation.Drop(slot),
                (1, var slot) => SlotOperation.Invalidate(slot, SlotInvalidation.HorizonBytes),
                (_, var slot) => SlotOperation.Advance(slot, any, new SlotProgress(any, any, any), 1),
            };
        var now = Now;
        var lsn = Store.AppendSlots(_bench.Bench.Term, now, [operation]);
        _records.Add((lsn, Store.Log.LastTimestamp, SlotRecordCodec.Encode([operation])));
    }

    private void Truncate()
    {
        var keep = Store.CommitLsn + _random.NextInt64(Store.LastLsn - Store.CommitLsn + 1);
        Truncations += keep < Store.LastLsn ? 1 : 0;
        _bench.Bench.ForgetFlushed(keep);
        Store.TruncateAfter(keep, Assert.Null);
        _bench.Bench.Scheduler.RunAll();
        _bench.Bench.ForgetFlushed(Store.FlushedLsn);
        _records.RemoveAll(record => record.Lsn > keep);
        _bench.Bench.Term = _bench.Bench.Term.Next;
    }

    private void Open()
    {
        _bench.Open(merge: MergeBench.Eager);
        _records.RemoveAll(record => record.Lsn > Store.LastLsn);
        _bench.Bench.Term = Term.Max(_bench.Bench.Term, Store.LastTerm).Next;
    }
}
