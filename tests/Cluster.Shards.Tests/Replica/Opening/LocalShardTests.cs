using System.Runtime.CompilerServices;
using Cluster.Shards.Replica.Opening;
using Cluster.Storage;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Replica.Opening;

/// <summary>What outlives a shard's actor, and what the next one finds (Reopening.O1).</summary>
public sealed class LocalShardTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly Term Term = new(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("local-shard-").FullName;
    private readonly WriterPool _writers = new(1);
    private readonly FaultyFiles _files = new();
    private readonly LocalShard _shard;

    public LocalShardTests()
    {
        var environment = StorageEnvironment.ForProcess(_writers) with { Files = _files };
        var node = Guid.NewGuid();
        _shard = new LocalShard(new LocalShardOptions
        {
            Shard = 0,
            Folder = Path.Combine(_folder, "0"),
            ClusterId = Guid.NewGuid(),
            Environment = environment,
            StateFile = NodeStateFile.Open(_folder, environment, node),
            Initial = new Configuration(Lsn.None, [new Member(node, 1), new Member(Guid.NewGuid(), 1)], []),
        });
    }

    [Fact]
    public async Task A_shard_can_be_reopened_after_a_truncation_met_a_failed_log()
    {
        await _shard.OpenAsync();
        _shard.Store.AppendNoOp(Term, timestamp: 1);
        _files.SyncsFail = true;
        _shard.Store.RequestFlush();
        Assert.True(SpinWait.SpinUntil(() => _shard.Store.Log.Failure is not null, Patience));

        Assert.Throws<StorageFailedException>(() => _shard.Truncate(Lsn.None));

        Assert.True(_shard.IsQuiet);
        _files.SyncsFail = false;
        await _shard.ReopenAsync(new Reopening.AsItIs());
        Assert.Null(_shard.Store.Log.Failure);
    }

    [Fact]
    public async Task An_operation_ends_only_after_its_completion_is_posted()
    {
        await _shard.OpenAsync();
        _shard.Store.AppendNoOp(Term, timestamp: 1);
        var sink = new Sink(_shard);
        Assert.True(_shard.TryAttach(sink));

        _shard.SaveState(new ReplicaState(new Term(2), null, 1));
        Assert.True(SpinWait.SpinUntil(() => sink.Notifications == 1, Patience));
        _shard.Truncate(Lsn.None);
        Assert.True(SpinWait.SpinUntil(() => sink.Notifications == 2, Patience));

        Assert.Equal(0, sink.NotifiedWhileQuiet);
        Assert.True(SpinWait.SpinUntil(() => _shard.IsQuiet, Patience));
    }

    [Fact]
    public async Task A_closed_shard_does_not_keep_its_store_in_memory()
    {
        await _shard.OpenAsync();
        var store = WeakStore();

        await _shard.CloseAsync();
        await Task.Yield(); // The test may have resumed inside CloseAsync, whose stack frame still refers to the store.

        Assert.True(SpinWait.SpinUntil(() =>
        {
            GC.Collect();
            return !store.IsAlive;
        }, Patience));

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference WeakStore() => new(_shard.Store);
    }

    public void Dispose()
    {
        _shard.CloseAsync().GetAwaiter().GetResult();
        _writers.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private sealed class Sink(LocalShard shard) : IShardMailbox
    {
        private int _notifications;

        public int Notifications => Volatile.Read(ref _notifications);

        public int NotifiedWhileQuiet { get; private set; }

        public void Post(object message)
        {
            if (message is not (StateSaved or TruncationFinished)) return;
            if (shard.IsQuiet) NotifiedWhileQuiet++;
            Interlocked.Increment(ref _notifications);
        }
    }
}
