using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Log;

/// <summary>The logs of one process on one lane, with a shared WAL on a simulated disk.</summary>
internal sealed class SharedBench
{
    public const string WalFolder = $"{LogBench.Root}/{SharedWal.FolderName}";

    private readonly NodeStateFile _state;

    public SharedBench(int shards, LogBench? machine = null, int fileBytes = 4096)
    {
        Machine = machine ?? new LogBench { SegmentBytes = 1 << 20 };
        if (machine is null)
        {
            var known = Enumerable.Range(0, shards).ToDictionary(shard => shard, _ => new ShardReplicaState(Term.None, null, 1));
            NodeStateFile.Create(Machine.Environment, LogBench.Root, LogBench.ClusterId, LogBench.ClusterId, known);
        }

        _state = NodeStateFile.Open(LogBench.Root, Machine.Environment, Guid.Empty);
        Wal = new SharedWal(Machine.Environment, LogBench.Root, _state, FolderOf)
        {
            FileBytes = fileBytes, FilesMax = 4,
        };
        Shards = [.. Enumerable.Range(0, shards).Select(shard => new Shard(this, shard))];
    }

    public LogBench Machine { get; }

    public SimulatedFileLayer Files => Machine.Files;

    public SharedWal Wal { get; }

    public Shard[] Shards { get; }

    public string[] WalFiles =>
    [
        .. (Files.FolderExists(WalFolder) ? Files.ListFiles(WalFolder) : [])
            .Where(static name => !name.StartsWith(SharedMarker.FileName, StringComparison.Ordinal)).Order()
            .Select(static name => $"{WalFolder}/{name}"),
    ];

    public static string FolderOf(int shard) => $"{LogBench.Root}/shard-{shard}";

    public SharedBench Open()
    {
        Array.ForEach(Shards, static shard => shard.Open());
        return this;
    }

    /// <summary>In each round, every open log gets a record.</summary>
    public SharedBench Write(int rounds, int length = 40)
    {
        for (var i = 0; i < rounds; i++)
        {
            foreach (var shard in Shards.Where(static shard => shard is { Log: not null, Failure: null }))
                shard.Append(length);
            Machine.Scheduler.RunAll();
        }

        return this;
    }

    public void Wait(TimeSpan time)
    {
        for (var step = TimeSpan.FromMilliseconds(50); time > TimeSpan.Zero; time -= step)
        {
            Machine.Time.Advance(step);
            Machine.Scheduler.RunAll();
        }
    }

    /// <summary>A new process on the same disk. Its logs are not open yet.</summary>
    public SharedBench Restart(int seed, bool powerLoss)
    {
        var next = new SharedBench(Shards.Length, Machine.Restart(seed, powerLoss), Wal.FileBytes);
        foreach (var (before, after) in Shards.Zip(next.Shards))
        {
            after.Acknowledged.AddRange(before.Acknowledged);
            before.Log?.Close(static _ => { });
        }

        Machine.Scheduler.RunAll();
        return next;
    }

    internal sealed class Shard(SharedBench bench, int number) : ILogListener, IRecordReplay
    {
        private readonly List<byte[]> _records = [];
        private long _term = 1;

        public ShardLog? Log { get; private set; }

        public Exception? Failure { get; private set; }

        /// <summary>The payloads that were reported as flushed, and not truncated.</summary>
        public List<byte[]> Acknowledged { get; } = [];

        public bool HasAllAcknowledged =>
            _records.Count >= Acknowledged.Count && Acknowledged.Zip(_records).All(static pair => pair.First.SequenceEqual(pair.Second));

        public void Open()
        {
            Log?.Close(static _ => { });
            bench.Machine.Scheduler.RunAll();
            (Log, Failure) = (null, null);
            _records.Clear();
            Log = ShardLog.Open(
                new ShardLogOptions
                {
                    Folder = FolderOf(number),
                    Shard = number,
                    ClusterId = LogBench.ClusterId,
                    Environment = bench.Machine.Environment,
                    Listener = this,
                    NodeState = bench._state,
                    SharedWal = bench.Wal,
                    SegmentBytes = bench.Machine.SegmentBytes,
                },
                this);
            _term = Log.LastTerm.Value + 1;
        }

        public void Append(int length)
        {
            _records.Add(LogBench.Payload(_records.Count + 1, _term + number, length));
            _records[^1].CopyTo(Log!.Append(RecordKind.Persistence, new Term(_term), 0, length));
            Log.Commit(out _);
            Log.RequestFlush();
        }

        public void Truncate(int records)
        {
            bench.Machine.Scheduler.RunAll();
            var keep = Math.Max(0, _records.Count - records);
            if (Failure is not null)
                return;
            Acknowledged.RemoveRange(Math.Min(keep, Acknowledged.Count), Math.Max(0, Acknowledged.Count - keep));
            _records.RemoveRange(keep, _records.Count - keep);
            _term++;
            Log!.TruncateAfter(new Lsn(keep), error => Failure ??= error);
            bench.Machine.Scheduler.RunAll();
        }

        void ILogListener.Flushed(Lsn through)
        {
            Assert.Null(Failure);
            Acknowledged.AddRange(_records.Take((int)through.Value).Skip(Acknowledged.Count));
        }

        void ILogListener.FlushFailed(Exception cause) => Failure = cause;

        void ILogListener.FlushStalled(Exception cause)
        {
        }

        void ILogListener.FlushResumed()
        {
        }

        void IRecordReplay.OnRecord(in RecordView record, RecordLocation location) => _records.Add(record.Payload.ToArray());
    }
}
