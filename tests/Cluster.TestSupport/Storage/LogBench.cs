using Cluster.Platform.Portable;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Records;
using Cluster.Storage.State;

namespace Cluster.TestSupport.Storage;

/// <summary>One shard's log on a simulated disk, driven by hand on the test's thread.</summary>
internal sealed class LogBench : ILogListener, IRecordReplay
{
    public const string Root = "/data";
    public const string Folder = "/data/shard-0";
    public static readonly Guid ClusterId = new("11111111-2222-3333-4444-555555555555");

    private readonly Random _random;

    public LogBench(int seed = 1, SimulatedFileLayer? files = null, ManualTimeProvider? time = null)
    {
        _random = new Random(seed);
        Files = files ?? new SimulatedFileLayer();
        Time = time ?? new ManualTimeProvider();
        Scheduler = new ManualScheduler(Time);
        CrashPoints = new SimulatedCrashPoints(Files);
        if (files is null)
        {
            Files.CreateFolder(Root);
            Files.SyncFolder("/");
        }
    }

    public SimulatedFileLayer Files { get; }

    public ManualTimeProvider Time { get; }

    public ManualScheduler Scheduler { get; }

    public SimulatedCrashPoints CrashPoints { get; }

    public RecordingEvents Events { get; } = new();

    public Guid BootId { get; set; } = new("99999999-0000-0000-0000-000000000001");

    public FsyncMode Fsync { get; set; } = FsyncMode.Always;

    public long SegmentBytes { get; set; } = 4096;

    public long BufferBytes { get; set; } = 256 << 10;

    public long UnflushedBytesMax { get; set; } = 64 << 20;

    public CancellationToken OpeningCancelled { get; set; }

    public bool CreateIfMissing { get; set; } = true;

    public NodeStateFile? NodeState { get; set; }

    public SpaceGuard? Space { get; set; }

    public int Shard { get; set; }

    public Guid Cluster { get; set; } = ClusterId;

    public ShardLog Log { get; private set; } = null!;

    /// <summary>The records replayed by the last open.</summary>
    public List<(Lsn Lsn, Term Term, byte[] Payload, RecordLocation Location)> Replayed { get; } = [];

    public Lsn Flushed { get; private set; }

    public Exception? Failure { get; private set; }

    public Exception? StalledBy { get; private set; }

    public Term Term { get; set; } = new(1);

    public StorageEnvironment Environment => new()
    {
        Files = WindowsRules.Over(Files),
        Scheduler = Scheduler,
        Time = Time,
        RandomId = () => (ulong)_random.NextInt64(1, long.MaxValue),
        BootId = WindowsRules.Apply ? Guid.Empty : BootId,
        Events = Events,
        CrashPoints = CrashPoints,
        Space = Space,
    };

    public LogBench Open()
    {
        Replayed.Clear();
        Failure = null;
        Log = ShardLog.Open(
            new ShardLogOptions
            {
                Folder = Folder,
                Shard = Shard,
                ClusterId = Cluster,
                Environment = Environment,
                Listener = this,
                CreateIfMissing = CreateIfMissing,
                NodeState = NodeState,
                SegmentBytes = SegmentBytes,
                BufferBytes = BufferBytes,
                UnflushedBytesMax = UnflushedBytesMax,
                Fsync = Fsync,
                OpeningCancelled = OpeningCancelled,
            },
            this);
        Flushed = Log.FlushedLsn;
        if (Log.LastTerm > Term)
            Term = Log.LastTerm;
        return this;
    }

    /// <summary>The same disk in a new process; with <paramref name="powerLoss"/> un-synced content is lost by the seed's choice.</summary>
    public LogBench Restart(int seed, bool powerLoss)
    {
        var files = powerLoss ? Files.AfterPowerLoss(new Random(seed)) : Files.AfterProcessDeath();
        Bury();

        // A node does this when it locks its data folder.
        if (WindowsRules.Apply)
            ReopeningFileLayer.DeleteLeftovers(files, files.ListFolders(Root).Union(files.ListFiles(Root)).Select(at => $"{Root}/{at}"));
        return new LogBench(seed, files, Time)
        {
            SegmentBytes = SegmentBytes,
            BufferBytes = BufferBytes,
            Fsync = Fsync,
            BootId = powerLoss ? new Guid(seed, 1, 1, [0, 0, 0, 0, 0, 0, 0, 1]) : BootId,
        };
    }

    /// <summary>Frees the dead process's memory without touching its disk.</summary>
    private void Bury()
    {
        Files.Halt();
        Log?.Close(static _ => { });
        Scheduler.RunAll();
    }

    public Lsn Append(ReadOnlySpan<byte> payload)
    {
        payload.CopyTo(Log.Append(RecordKind.Keys, Term, 0, payload.Length));
        return Log.Commit(out _);
    }

    /// <summary>Appends a payload derived from its LSN and term.</summary>
    public Lsn AppendNumbered(int length = 40) => Append(Payload(Log.LastLsn.Value + 1, Term.Value, length));

    public static byte[] Payload(long lsn, long term, int length)
    {
        var payload = new byte[length];
        for (var i = 0; i < length; i++)
            payload[i] = (byte)((lsn * 31) + (term * 7) + i);
        return payload;
    }

    public LogBench AppendFlushed(int count, int length = 40)
    {
        for (var i = 0; i < count; i++)
            AppendNumbered(length);
        Flush();
        return this;
    }

    public void Flush()
    {
        Log.RequestFlush();
        Scheduler.RunAll();
    }

    public Exception? Truncate(Lsn keep)
    {
        var error = Wait(done => Log.TruncateAfter(keep, done));
        ForgetFlushed();
        return error;
    }

    /// <summary>Resets the flushed position after a truncation.</summary>
    public void ForgetFlushed() => ForgetFlushed(Log.FlushedLsn);

    public void ForgetFlushed(Lsn flushed) => Flushed = flushed;

    public Exception? Close() => Wait(Log.Close);

    public Exception? Wait(Action<Action<Exception?>> start)
    {
        Exception? result = null;
        var called = 0;
        start(error =>
        {
            result = error;
            called++;
        });
        Scheduler.RunAll();
        Xunit.Assert.Equal(1, called);
        return result;
    }

    public IReadOnlyList<string> SegmentFiles =>
        [.. Files.ListFiles(Folder).Where(name => name.StartsWith("wal-", StringComparison.Ordinal)).Order()];

    public string PathOf(string name) => Path.Combine(Folder, name);

    void ILogListener.Flushed(Lsn through)
    {
        Xunit.Assert.True(through >= Flushed, "flushed never goes back");
        Flushed = through;
    }

    void ILogListener.FlushFailed(Exception cause)
    {
        Xunit.Assert.Null(Failure);
        Failure = cause;
    }

    void ILogListener.FlushStalled(Exception cause) => StalledBy = cause;

    void ILogListener.FlushResumed() => StalledBy = null;

    void IRecordReplay.OnRecord(in RecordView record, RecordLocation location) =>
        Replayed.Add((record.Lsn, record.Term, record.Payload.ToArray(), location));

    internal sealed class RecordingEvents : IStorageEvents
    {
        public List<string> ScrubFailures { get; } = [];

        public void ScrubFailed(string path, Exception cause) => ScrubFailures.Add(cause.Message);

        public List<Lsn> TornFrom { get; } = [];

        public List<string> Tails { get; } = [];

        public List<Lsn> Copied { get; } = [];

        public List<string> SpaceNotes { get; } = [];

        public List<Lsn> PinsRevoked { get; } = [];

        public void LogPinRevoked(int shard, Lsn after, long bytesHeld) => PinsRevoked.Add(after);

        public int Merges { get; private set; }

        public List<Exception> MergeFailures { get; } = [];

        public void Merged(int shard, Lsn through, long replacedBytes, long writtenBytes) => Merges++;

        public void MergeFailed(int shard, Exception cause) => MergeFailures.Add(cause);

        public void SpaceLow(string folder, long freeBytes) => SpaceNotes.Add("low");

        public void SpaceRecovered(string folder, long freeBytes) => SpaceNotes.Add("recovered");

        public void TornTailTruncated(int shard, string path, long offset, Lsn firstLost, string reason) => TornFrom.Add(firstLost);

        /// <summary>Called during each truncation, after the segments have changed and before the log's end is updated.</summary>
        public Action? OnTruncated { get; set; }

        public void SuffixTruncated(int shard, Lsn keep, Lsn last, string tailPath)
        {
            Tails.Add(tailPath);
            OnTruncated?.Invoke();
        }

        public List<OpeningProgress> Openings { get; } = [];

        /// <summary>Called for each progress report.</summary>
        public Action<OpeningProgress>? OnOpening { get; set; }

        public void Opening(in OpeningProgress progress)
        {
            Openings.Add(progress);
            OnOpening?.Invoke(progress);
        }

        public List<(string Path, bool IsDamaged)> IncompleteShared { get; } = [];

        public void SharedWalIncomplete(string path, bool isDamaged) => IncompleteShared.Add((path, isDamaged));

        public List<string> Doubted { get; } = [];

        public void AcknowledgedMayBeMissing(int shard, string folder, Lsn last) => Doubted.Add(folder);

        public List<string> Unsaved { get; } = [];

        public void SuffixTruncatedUnsaved(int shard, string folder, Lsn keep, Lsn last, string reason) => Unsaved.Add(reason);

        public void UnsyncedRecordsCopied(int shard, Lsn first, Lsn last) => Copied.Add(first);
    }
}
