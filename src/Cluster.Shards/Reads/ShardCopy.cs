using Cluster.Commands.Execution;
using Cluster.Commands.Journals;
using Cluster.Commands.Notes;
using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Snapshots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Reads;

/// <summary>Asks a shard for a <see cref="ShardCopy"/>. The result is null without a running replica.</summary>
internal sealed class BeginCopy : TaskCompletionSource<ShardCopy?>
{
    public BeginCopy()
        : base(TaskCreationOptions.RunContinuationsAsynchronously)
    {
    }

    public void Answer(ShardCopy? copy)
    {
        if (!TrySetResult(copy)) copy?.Dispose();
    }
}

/// <summary>
/// The initial copy of one shard for a consumer of elements. It installs a snapshot in a scratch folder, opens that, and reads all keys.
/// Invariant: the copy and the changes after its position add up to the shard, with the expired keys that are not deleted yet.
/// It is made on the shard's actor. Its methods block, and run on another thread. A crash leaves only the scratch folder.
/// </summary>
internal sealed class ShardCopy(ReplicaContext source, LocalShardOptions options) : ILogListener, IDisposable
{
    /// <summary>In the data folder. A node makes one copy at a time.</summary>
    public const string FolderName = "feed-copy";

    private const int PieceBytes = 256 << 10, KeysPerScan = 1024;

    private readonly SnapshotStart _start = source.Store.BeginSnapshot();
    private readonly NoteWriter _items = new(int.MaxValue);
    private readonly ByteBuffer _key = new();
    private readonly string _scratch = Path.Combine(Path.GetDirectoryName(options.Folder)!, FolderName);
    private SnapshotLease? _lease;
    private int _database;

    private string Folder => Path.Combine(_scratch, "shard");

    /// <summary>The copy takes no part in what the node does for its replicas, and leaves the reserve of disk space alone.</summary>
    private StorageEnvironment Environment { get; } = options.Environment with
    {
        Scrub = null, Cache = null, Space = null, Events = IStorageEvents.Silent, CrashPoints = ICrashPoints.None,
    };

    public static void DeleteLeftover(string dataFolder)
    {
        string scratch = Path.Combine(dataFolder, FolderName);
        if (Directory.Exists(scratch)) Directory.Delete(scratch, recursive: true);
    }

    /// <summary>Returns false if this replica has no snapshot yet that reaches that record.</summary>
    public bool TryReach(Lsn least) => (_lease = _start.Complete())?.Manifest.Last >= least;

    /// <param name="isRepeated">The consumer may have a part of an earlier copy.</param>
    /// <param name="send">Blocks while the consumer is behind.</param>
    public void Send(KeyRange range, int databases, bool isRepeated, Action<FeedPiece> send, CancellationToken cancellation)
    {
        if (!source.Store.Memory.HasRoom(source.Store.KeyBytes))
            throw new ChangeFeedException(
                $"this node lacks {source.Store.KeyBytes} bytes of memory to copy shard {options.Shard}", FeedFailure.Unavailable);
        var (bytes, last, term) = (_lease!.Bytes, _lease.Manifest.Last, _lease.Manifest.LastTerm);
        if (options.Environment.Space?.CanSpare(bytes) == false)
            throw new ChangeFeedException(
                $"this node lacks {bytes} bytes of disk space to copy shard {options.Shard}", FeedFailure.Unavailable);
        try
        {
            using var store = Install(cancellation);
            Invariant.Check(store.CommitLsn == last, "an installed snapshot is committed through its end");
            if (isRepeated) ElementReader.AddFlush(_items, range, ..databases, "ALL"u8);
            // A consumer that stores its cursor after the changes has now stored that it may have some.
            SendPiece(new(FeedStage.Copying));
            _items.BeforeItem = SendIfFull;
            AddAll(new StagedKeys(store, source.Hybrid), range);
            SendPiece(FeedSlots.IsSealed(store) ? new(FeedStage.Ended) : new(FeedStage.Reading, last.Value, term.Value));
        }
        finally
        {
            DeleteLeftover(Path.GetDirectoryName(_scratch)!);
        }

        void SendIfFull()
        {
            if (_items.Bytes.Length < PieceBytes) return;
            SendPiece(new(FeedStage.Copying));
            _items.Begin(NoteCode.Key).AddKey(_database, _key.Span);
        }

        void SendPiece(FeedPosition position)
        {
            send(new FeedPiece(position, _items.Bytes.ToArray()));
            _items.Clear();
        }
    }

    public void Dispose()
    {
        _start.Dispose();
        _lease?.Dispose();
        _lease = null;
    }

    /// <summary>Nothing is appended to the copy.</summary>
    void ILogListener.Flushed(Lsn through)
    {
    }

    /// <inheritdoc cref="ILogListener.Flushed"/>
    void ILogListener.FlushFailed(Exception cause)
    {
    }

    private ShardStore Install(CancellationToken cancellation)
    {
        DeleteLeftover(Path.GetDirectoryName(_scratch)!);
        Environment.Files.CreateFolder(_scratch);
        var target = new SnapshotReceiveOptions
        {
            Folder = Folder, Shard = options.Shard, ClusterId = options.ClusterId, Environment = Environment,
        };
        using (var receiver = SnapshotReceiver.OpenOrBegin(target))
        {
            var reader = new SnapshotReader(_lease!);
            for (byte[] chunk = new byte[reader.ChunkBytesMax]; reader.TryRead(chunk, out int length);)
            {
                cancellation.ThrowIfCancellationRequested();
                receiver.Accept(chunk.AsSpan(0, length));
            }
        }

        Dispose();
        SnapshotInstall.Run(target, OldReplica.Replace, progress: null, cancellation);
        var log = new ShardLogOptions
        {
            Folder = Folder, Shard = options.Shard, ClusterId = options.ClusterId, Environment = Environment, Listener = this,
            CreateIfMissing = false, SegmentBytes = options.SegmentBytes, OpeningCancelled = cancellation,
        };
        return ShardStore.Open(new ShardStoreOptions { Log = log, Hints = false, Merge = new MergeOptions { Enabled = false } });
    }

    private void AddAll(StagedKeys keys, KeyRange range)
    {
        var names = new ByteBuffer();
        for (int database = 0; database < DatabaseTable.CountMax; database++)
            AddEach(database, cursor => keys.ScanKeys(cursor, KeysPerScan, type: null, names), AddKey);
        AddEach(database: 0, cursor => ((IStagedKeys)keys).ScanSystemKeys(cursor, int.MaxValue, names), AddSystemKey);

        void AddEach(int database, Func<ulong, ulong> scan, Action<Keyspace, ReadOnlySpan<byte>> add)
        {
            ulong cursor = 0;
            do
            {
                Reopen(database);
                names.Clear();
                cursor = scan(cursor);
                for (int at = 0; at < names.Length; Reopen(database)) add(keys.Keyspace, JournalFields.ReadSized(names.Span, ref at));
            }
            while (cursor != 0);
        }

        // At the time 0 nothing has expired.
        void Reopen(int database)
        {
            keys.Close();
            keys.Open(KeyView.Frozen, options.Shard, now: 0);
            keys.Database = database;
        }

        void AddSystemKey(Keyspace space, ReadOnlySpan<byte> key)
        {
            if (JournalNotes.IsHead(space, key, out var partition, out var id))
            {
                JournalNotes.Whole(Select(0, partition), space, partition, id);
            }
            else if (key.StartsWith(StoredLibraries.SourcePrefix) && range.Owns(0, slot: 0))
            {
                var library = key[StoredLibraries.SourcePrefix.Length..];
                Select(0, default).Begin(NoteCode.LoadLibrary).Add(library).Add(space.ReadStored(key).Span);
            }
        }
    }

    private void AddKey(Keyspace keys, ReadOnlySpan<byte> name)
    {
        var stored = keys.Find(name);
        var to = Select(keys.Staged.Database, name);
        if (stored.Type != KeyType.String)
        {
            ElementNotes.Whole(to, keys, keys.Open(name, stored.Type)!);
            return;
        }

        to.Begin(NoteCode.Set).Add(keys.ReadString(name).Span);
        if (stored.ExpiresAt != 0) ElementNotes.Expiry(to, keys, stored.ExpiresAt);
    }

    private NoteWriter Select(int database, ReadOnlySpan<byte> name)
    {
        _database = database;
        return _items.Begin(NoteCode.Key).AddKey(database, _key.Assign(name));
    }
}
