using System.Collections.Concurrent;
using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

internal enum TortureFault
{
    None,
    Kill,
    KillAndTruncateWal,
    KillAndLoseMetaFolder,
    Pause,
    FullDisk,
    S3,
}

/// <summary>One database, its replicator and its replica through a series of rounds.</summary>
internal sealed class TortureRun : IDisposable
{
    private readonly Folder _folder = new();
    private readonly Random _random;
    private readonly Action<string> _count;
    private readonly SmallDisk _disk;
    private readonly S3Server? _server;
    private readonly S3Proxy? _proxy;
    private readonly ReplicaOptions _replica;
    private readonly ReplicatorProcess _replicator;
    private readonly HashSet<(int, TxId, TxId)> _mirrored = [];
    private readonly List<(ulong TxId, int Commit)> _confirmed = [];

    /// <summary>The commit number that each transaction id restores to.</summary>
    private readonly List<int> _commits = [0];

    public TortureRun(Random random, bool usesS3, Action<string> count)
    {
        (_random, _count) = (random, count);
        _disk = new SmallDisk(PathOf("disk"), 512 << 20);
        _server = usesS3 ? new S3Server() : null;
        _proxy = usesS3 ? new S3Proxy(_server!.Endpoint) : null;
        string url = usesS3 ? $"s3://{S3Server.Bucket}/db?region=us-east-1&endpoint={_proxy!.Endpoint}" : $"file://{_disk.Folder}/replica";
        string[] keys = random.Next(3) == 0 ? [AgeIdentity.Generate().ToSecretText()] : [];
        _replica = ReplicaOptions.Parse(url) with { AccessKeyId = S3Server.Key, SecretAccessKey = S3Server.Key, AgeIdentities = keys };
        File.WriteAllText(PathOf("litestream.yml"), $$"""
            access-key-id: {{S3Server.Key}}
            secret-access-key: {{S3Server.Key}}
            {{(keys is [var key] ? $"age-identities: {key}" : "")}}
            levels: [{ interval: 2s }, { interval: 7s }]
            snapshot: { interval: 11s }
            l0-retention: 0
            dbs:
              - path: {{Database}}
                monitor-interval: {{random.Next(5, 60) * (usesS3 ? 10 : 1)}}ms
                min-checkpoint-page-count: {{random.Next(1, 200)}}
                truncate-page-n: {{random.Next(200, 2000)}}
                replica: { url: "{{url}}", sync-interval: 50ms }
            """);
        _replicator = new ReplicatorProcess(PathOf("socket"), "-config", PathOf("litestream.yml"));
    }

    private string Database => Path.Join(_disk.Folder, "app.db");

    public async Task RunAsync(IEnumerable<TortureFault> faults, Action<string> report)
    {
        Shell.Run("sqlite3", Database, $"PRAGMA page_size={512 << _random.Next(6)}; PRAGMA auto_vacuum={_random.Next(2)}",
            "PRAGMA journal_mode=wal", "CREATE TABLE clock(number, digest, parent); INSERT INTO clock VALUES(0, 'start', '')");
        await using var store = ReplicaStore.Open(_replica);
        try
        {
            await _replicator.StartAsync();
            foreach (var fault in faults)
            {
                _replicator.Log.Note($"round with {fault}");
                await WriteAsync(fault);
                await VerifyAsync(store);
                _count($"rounds-{fault}");
            }

            _replicator.Process.Send(Signal.Terminate);
            Assert.Equal(0, await _replicator.Process.ExitCodeAsync());
            await SqliteRestore.RestoreAsync(store, PathOf("last.db"));
            int[] commits = TortureWriters.Check(Database, PathOf("ledger"), [PathOf("last.db")]);
            Assert.Equal(_commits[^1], commits[1]);

            // A writer may be killed between its WAL write and the index update. SQLite finds that commit once all connections have closed.
            Assert.InRange(commits[0], commits[1], commits[1] + 1);
            if (commits[0] > commits[1]) _count("commits-recovered-by-sqlite");
            await _replicator.StartAsync();
            await VerifyAsync(store);
            foreach (string line in _replicator.Log.Find(0, "is a full copy")) _count(line[line.IndexOf("full copy")..]);
        }
        catch
        {
            report(_replicator.Log.Tail());
            throw;
        }
    }

    public void Dispose()
    {
        _replicator.Dispose();
        _proxy?.Dispose();
        _server?.Dispose();
        _disk.Dispose();
        _folder.Dispose();
    }

    private string PathOf(string name) => Path.Join(_folder.Path, name);

    private async Task WriteAsync(TortureFault fault)
    {
        using (var writers = new TortureWriters(Database, PathOf("ledger"), _random, _count))
        {
            await WorkAndSyncAsync(writers);
            await writers.WorkAsync();
            await InjectAsync(fault, writers);
            if (_replicator.Process.Runs) await WorkAndSyncAsync(writers);
            await writers.FinishAsync();
        }

        if (fault != TortureFault.KillAndTruncateWal) return;
        Shell.Run("sqlite3", Database, ".filectrl persist_wal 1", "PRAGMA wal_checkpoint(FULL)");
        Shell.Run("truncate", "-s", $"<{_random.Next(500)}", Database + "-wal");
        await _replicator.StartAsync();
    }

    private async Task InjectAsync(TortureFault fault, TortureWriters writers)
    {
        switch (fault)
        {
            case TortureFault.Kill or TortureFault.KillAndTruncateWal or TortureFault.KillAndLoseMetaFolder:
                if (_random.Next(2) == 0) await WorkAndSyncAsync(writers);
                await _replicator.Process.KillAsync();
                if (fault == TortureFault.KillAndLoseMetaFolder) Directory.Delete(Path.Join(_disk.Folder, ".app.db-replicate"), true);
                if (_random.Next(2) == 0) await writers.WorkAsync();
                if (fault == TortureFault.Kill) await _replicator.StartAsync();
                if (fault == TortureFault.KillAndLoseMetaFolder) await _replicator.StartAsync("-supersede", $"{await FindPositionAsync()}");
                break;
            case TortureFault.Pause:
                // The replicator may be holding the write lock, so the pause does not depend on the writers' progress.
                _replicator.Process.Send(Signal.Stop);
                var work = writers.WorkAsync();
                await work.WaitAsync(TimeSpan.FromMilliseconds(300)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                _replicator.Process.Send(Signal.Continue);
                await work;
                break;
            case TortureFault.FullDisk:
                // It fails when it has taken all the space.
                Assert.NotNull(Shell.Try("fallocate", "-l", "1G", Path.Join(_disk.Folder, "filler")));
                for (int i = 0; i < 2; i++) await WorkAndSyncAsync(writers);
                _disk.Empty();
                break;
            case TortureFault.S3 when _proxy is not null:
                S3Fault[] kinds = [.. Enum.GetValues<S3Fault>().Except([S3Fault.WrongClock]), .. new S3Fault[8]];
                var plan = new ConcurrentQueue<S3Fault>(_random.GetItems(kinds, 12));
                _proxy.Fault = (_, _) => plan.TryDequeue(out var next) ? next : S3Fault.None;
                while (!plan.IsEmpty) await WorkAndSyncAsync(writers);
                break;
        }
    }

    private async Task<TxId> FindPositionAsync()
    {
        await using var store = ReplicaStore.Open(_replica);
        return await store.GetPositionAsync();
    }

    private async Task WorkAndSyncAsync(TortureWriters writers)
    {
        await writers.WorkAsync();
        ulong? txId = await _replicator.TrySyncAsync(Database);
        _count(txId is null ? "sync-failed" : "sync-confirmed");
        if (txId is not null) _confirmed.Add((txId.Value, writers.Committed));
    }

    private async Task VerifyAsync(IReplicaStore store)
    {
        ulong? last = null;
        await Poll.UntilAsync("a sync", async () => (last = await _replicator.TrySyncAsync(Database)) is null ? "it fails" : null);
        await using var mirror = ReplicaStore.Open(PathOf("mirror"));
        if (_server is not null) await MirrorAsync(store, mirror);

        // Each new transaction id, an old one that compaction may have reached, and the latest state.
        int old = _random.Next(1, _commits.Count);
        int[] txIds = [.. Enumerable.Range(_commits.Count, (int)last!.Value + 1 - _commits.Count), old, 0];
        string[] copies = [.. txIds.Select((txId, index) => PathOf($"{index}-txid-{txId}.db"))];
        foreach (var (txId, copy) in txIds.Zip(copies))
        {
            await SqliteRestore.RestoreAsync(_server is null ? store : mirror, copy, new() { TxId = txId == 0 ? null : new((ulong)txId) });
            _count("restores");
        }

        int[] commits = TortureWriters.Check(Database, PathOf("ledger"), copies);
        _commits.AddRange(commits[1..^2]);
        Assert.Equal((commits[0], commits[0], _commits[old]), (_commits[^1], commits[^1], commits[^2]));
        Assert.Equal(_commits.Order(), _commits);
        Assert.All(_confirmed, sync => Assert.True(_commits[(int)sync.TxId] >= sync.Commit, $"{sync} was confirmed and is missing"));
        foreach (string copy in copies) File.Delete(copy);
    }

    /// <summary>Downloads each object once. Restoring every transaction id from the bucket would take most of the time.</summary>
    private async Task MirrorAsync(IReplicaStore store, IReplicaStore mirror)
    {
        foreach (int level in (int[])[0, 1, 2, LtxFileInfo.SnapshotLevel])
        {
            foreach (var file in (await store.ListAsync(level)).ExceptBy(_mirrored, file => (level, file.MinTxId, file.MaxTxId)))
            {
                using var content = await store.OpenAsync(file);
                await mirror.WriteAsync(level, file.MinTxId, file.MaxTxId, file.CreatedAt, content.CopyTo);
                _mirrored.Add((level, file.MinTxId, file.MaxTxId));
            }
        }
    }
}
