using System.Text;
using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Integrity.Scrubbing;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Repair;
using Cluster.Storage.State;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Integrity;

/// <summary>A store with a disk of its own. Replicas that are given the same writes have the same records, but other files.</summary>
internal sealed class DamagedReplica : ILogListener, IDisposable
{
    public const string Folder = "/shard";

    public static readonly Guid ClusterId = new(1, 0, 0, new byte[8]);
    public static readonly Term Term = new(1);

    private readonly ManualTimeProvider _time = new();
    private readonly ManualScheduler _scheduler;
    private readonly ShardStoreOptions _options;
    private readonly Random _random;
    private ShardStore? _store;
    private ClosedFolderRepair? _closed;

    public DamagedReplica(int seed, long scrubBytesPerSecond = 1 << 30)
    {
        (_scheduler, _random) = (new ManualScheduler(_time), new Random(seed));
        Scrub = new Scrub(_time, scrubBytesPerSecond, TimeSpan.FromSeconds(10));
        var environment = new StorageEnvironment
        {
            Files = Files,
            Scheduler = _scheduler,
            Time = _time,
            RandomId = () => (ulong)_random.NextInt64(),
            BootId = Guid.Empty,
            Scrub = Scrub,
            Events = Events,
        };
        NodeStateFile.Open("/", environment, Guid.NewGuid());
        _options = new ShardStoreOptions
        {
            Log = new ShardLogOptions
            {
                Folder = Folder,
                Shard = 0,
                ClusterId = ClusterId,
                Environment = environment,
                Listener = this,
                SegmentBytes = (32 + (seed % 5)) << 10,
                BufferBytes = 1,
            },
            Merge = new MergeOptions { Ratio = 0.2, MinBytes = 1, FileBytes = 16 << 10 },
        };
        Open();
    }

    public SimulatedFileLayer Files { get; } = new();

    public Scrub Scrub { get; }

    public LogBench.RecordingEvents Events { get; } = new();

    public ShardStore Store => _store!;

    public bool IsOpen => _store is not null;

    public DamageList Damage => _options.Log.Damage;

    public StorageEnvironment Environment => _options.Log.Environment;

    public FileRepair Repair => _store?.Repair ?? (FileRepair)_closed!;

    /// <summary>Null for a deleted key.</summary>
    public Dictionary<string, string?> Expected { get; } = [];

    public void Write(string key, string? value)
    {
        Expected[key] = value;
        var name = Encoding.ASCII.GetBytes(key);
        var result = value is null
            ? Store.AppendDelete(Term, 1, default, name)
            : Store.AppendPut(Term, 1, default, name, Encoding.ASCII.GetBytes(value));
        Assert.True(result.Appended);
        if (_random.Next(5) == 0)
            Commit();
    }

    public string? Read(string key)
    {
        var name = Encoding.ASCII.GetBytes(key);
        if (Store.FindCommitted(name) is not { Found: true } found)
            return null;
        var value = new byte[found.ValueLength(name.Length)];
        Assert.Equal(ValueReadOutcome.Copied, Store.ReadFromDisk(found.Location, name, value));
        return Encoding.ASCII.GetString(value);
    }

    /// <summary>Lets hints, merges and the scrub work.</summary>
    public void Run(double seconds)
    {
        for (var step = 0; step < seconds * 100; step++)
        {
            Commit();
            Store.ReclaimMemory();
            _time.Advance(TimeSpan.FromMilliseconds(10));
        }
    }

    public void Merge()
    {
        Store.ReleaseBelow(Store.LastLsn);
        Run(seconds: 5);
    }

    /// <summary>Does what the shard's owner does while files are damaged.</summary>
    public void Tend()
    {
        for (var round = 0; round < 10; round++)
        {
            if (Store.TendDamage())
                Store.AppendTime(Term, 1);
            Run(seconds: 1);
        }
    }

    public string[] PathsOf(string suffix) =>
        [.. Files.ListFiles(Folder).Where(name => Path.GetExtension(name) == suffix).Order().Select(name => $"{Folder}/{name}")];

    public (string Path, int Offset) Find(string text, string suffix) => PathsOf(suffix)
        .Select(path => (path, Files.ReadAll(path).AsSpan().IndexOf(Encoding.ASCII.GetBytes(text)))).First(place => place.Item2 >= 0);

    /// <summary>Overwrites the first bytes of that text, which no checksum can undo.</summary>
    public void Destroy(string text, string suffix)
    {
        var (path, offset) = Find(text, suffix);
        Files.Zero(path, offset, 6);
    }

    public void MendFrom(params DamagedReplica[] others)
    {
        foreach (var range in Damage.Ranges)
            Repair.Mend(range, [.. others.Select(other => other.Repair.Answer(FileRepair.QueryFor(range)))]);
    }

    public void SalvageFrom(params DamagedReplica[] others)
    {
        foreach (var range in Damage.Ranges)
        {
            Store.Repair.Salvage(range, [.. others.Select(other => other.Repair.Answer(StoreRepair.LiveQueryFor(range, failures: 0)))]);
            Damage.GiveUp(range);
        }
    }

    public void Reopen()
    {
        Dispose();
        Open();
    }

    public void AssertWhole()
    {
        Assert.Empty(Damage.Ranges);
        Assert.All(Expected, pair => Assert.Equal(pair.Value, Read(pair.Key)));
        Dispose();
        Assert.True(LogVerifier.Verify(Files, Folder) is { Opens: true, Damage: null });
        Open();
        Assert.All(Expected, pair => Assert.Equal(pair.Value, Read(pair.Key)));
    }

    public void Dispose()
    {
        _closed?.Dispose();
        _store?.Close(Assert.Null);
        _scheduler.RunAll();
        _store?.Dispose();
        (_store, _closed) = (null, null);
    }

    void ILogListener.Flushed(Lsn through)
    {
    }

    void ILogListener.FlushFailed(Exception cause) => Assert.Fail(cause.ToString());

    private void Open()
    {
        try
        {
            _store = ShardStore.Open(_options);
        }
        catch (StorageException error)
        {
            _closed = new ClosedFolderRepair(Files, Folder, Damage);
            _closed.Examine((error as WalCorruptException)?.Path ?? ((StorageFailedException)error).Path);
        }
    }

    public void Commit()
    {
        Store.RequestFlush();
        _scheduler.RunAll();
        Store.AdvanceCommit(Store.LastLsn);
    }
}
