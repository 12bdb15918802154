using System.Buffers.Binary;
using System.Text;
using Cluster.Archive.Moves;
using Cluster.Archive.Upload;
using Cluster.ObjectStores.Age;
using Cluster.Platform.Checksums;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Snapshots;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Archive.Tests.Support;

/// <summary>Real shards on the disk with a model of their keys beside them, archived piece by piece, and restored to folders.</summary>
internal sealed class RealArchive : IDisposable
{
    public static readonly Guid Cluster = new("77777777-0000-0000-0000-000000000001");
    public static readonly ArchiveRoot Root = new("", Cluster, 0);
    private static readonly Guid Node = new("aaaaaaaa-0000-0000-0000-000000000001");

    private readonly WriterPool _writers = new();
    private readonly Dictionary<int, RestoringShard> _shards = [];
    private readonly Dictionary<int, Lsn> _archived = [];
    private readonly Dictionary<int, Dictionary<string, (string Value, long ExpiresAt)>> _keys = [];
    private long _time = 1_800_000_000_000_000;
    private long _sequence;
    private long _error;
    private long _drift;
    private long _stamp;

    public RealArchive(IObjectStore store, ArchiveEncoding encoding, params int[] shards)
    {
        Store = store;
        Encoding = encoding;
        Folder = Directory.CreateTempSubdirectory("restore-").FullName;
        foreach (var shard in shards)
            Add(shard);
    }

    public IObjectStore Store { get; set; }

    public ArchiveEncoding Encoding { get; }

    public string Folder { get; }

    /// <summary>The time of the last write, in µs.</summary>
    public long Now => _time;

    /// <summary>Writes as releases without clock records did: stamps never go back, and side objects list no jumps.</summary>
    public bool RaisesStamps { get; set; }

    /// <summary>Its side objects say that a gap between two records is idle time.</summary>
    public bool IsSteady { get; set; }

    public ArchiveRoot Place { get; init; } = Root;

    /// <summary>The true time, in µs.</summary>
    public long TrueNow => _time - _error;

    public TimeProvider TrueClock => new Clock(this);

    public Lsn LastOf(int shard) => _shards[shard].Last;

    public StorageEnvironment Environment => StorageEnvironment.ForProcess(_writers);

    public void Add(int shard)
    {
        _shards[shard] =
            RestoringShard.Open(Path.Combine(Folder, $"source-{shard}"), shard, Cluster, Environment, isLasting: false, default);
        _archived[shard] = Lsn.None;
        _keys[shard] = [];
    }

    /// <summary>The shard has no more records or uploads.</summary>
    public void Remove(int shard)
    {
        _shards.Remove(shard, out var open);
        open!.Close();
    }

    public void Mark(int shard, MovePhase phase, int move) => Appended(
        shard, open => open.Store.AppendPut(new Term(1), Stamp(), session: default, MoveMark.Key, new MoveMark(phase, move).ToValue()));

    public void Put(int shard, string key, string value, long expiresAt = 0)
    {
        Appended(shard, open => open.Store.AppendPut(new Term(1), Stamp(), session: default, Bytes(key), Bytes(value), expiresAt));
        _keys[shard][key] = (value, expiresAt);
    }

    public void Delete(int shard, string key)
    {
        Appended(shard, open => open.Store.AppendDelete(new Term(1), Stamp(), session: default, Bytes(key)));
        _keys[shard].Remove(key);
    }

    public void FlushAll(int shard)
    {
        Appended(shard, open => open.Store.AppendFlushKeys(new Term(1), Stamp(), session: default));
        _keys[shard].Clear();
    }

    /// <summary>Writes, overwrites and deletes.</summary>
    public void Random(Random random, int writes)
    {
        var shards = _shards.Keys.Where(static shard => shard >= 0).ToArray();
        for (var i = 0; i < writes; i++)
        {
            var (shard, key) = (shards[random.Next(shards.Length)], $"key-{random.Next(50)}");
            _time += random.Next(50);
            if (random.Next(5) == 0)
                Delete(shard, key);
            else
                Put(shard, key, new string((char)('a' + random.Next(26)), random.Next(300)) + i);
        }
    }

    /// <summary>Appends a time record to every shard, as idle shards do.</summary>
    public void Tick()
    {
        var stamp = Stamp();
        foreach (var open in _shards.Values)
        {
            open.Store.AppendTime(new Term(1), stamp);
            open.Commit();
        }
    }

    public void Pass(double seconds) => _time += (long)(seconds * 1e6);

    /// <summary>Time passes on a cluster that has nothing to do.</summary>
    public void Idle(int seconds)
    {
        for (var passed = 0; passed < seconds; passed += 10)
        {
            Pass(10);
            Tick();
        }
    }

    /// <summary>Makes the clock gain this many seconds without a leap.</summary>
    public void Drift(long seconds) => (_error, _drift) = (_error + seconds * 1_000_000, _drift + seconds * 1_000_000);

    /// <summary>Sets the cluster's clock this many seconds ahead.</summary>
    public void SetClockError(long seconds)
    {
        var leap = seconds * 1_000_000 - _error;
        (_time, _error) = (_time + leap, _error + leap);
        var stamp = Stamp();
        foreach (var open in _shards.Values)
        {
            if (RaisesStamps)
                open.Store.AppendNoOp(new Term(1), stamp);
            else
                open.Store.AppendClock(new Term(1), stamp, new ClockRecord { Leap = leap, ExpiryOffset = _drift - _error });
            open.Commit();
        }
    }

    /// <summary>What the shards hold now.</summary>
    public string Model() => Describe(_keys.Where(static item => item.Key >= 0).ToDictionary(static item => item.Key,
        static item => item.Value.ToDictionary(static key => key.Key, static key => key.Value.Value)));

    /// <summary>Uploads the new records as one segment per shard, or as one shared tail.</summary>
    public void Upload(bool asTail, int? except = null)
    {
        var parts = new List<(ArchiveRange Range, byte[] File)>();
        long offset = 0;
        foreach (var (shard, open) in _shards)
        {
            if (open.Last == _archived[shard] || shard == except)
                continue;
            var file = FileOf(open, _archived[shard]);
            var range = RangeScan.Read(
                new MemoryStream(file), file.Length, open.Last, Cluster, asTail ? offset : 0, "made here", [_archived[shard]]);
            range = RaisesStamps ? range with { Jumps = null } : range with { IsSteady = IsSteady };
            offset += file.Length;
            parts.Add((range, file));
            _archived[shard] = open.Last;
            if (!asTail)
                Put(ArchiveObjectKind.Segment, ArchiveNames.Segment(shard, new Term(1), range.First, range.Last, Encoding), [file],
                    [range]);
        }

        // A tail's sequence is the time of its upload, unless that would not rise.
        _sequence = Math.Max(_sequence + 1, _time);
        if (asTail && parts.Count > 0)
            Put(ArchiveObjectKind.Tail, ArchiveNames.Tail(Node, _sequence, Encoding),
                [parts.SelectMany(static part => part.File).ToArray()], [.. parts.Select(static part => part.Range)]);
    }

    /// <summary>Uploads everything again, as one segment per shard.</summary>
    public void UploadAgain()
    {
        foreach (var shard in _shards.Keys)
            _archived[shard] = Lsn.None;
        Upload(asTail: false);
    }

    /// <summary>Archives a snapshot of the shard's durable state. The next upload continues after it.</summary>
    public void Snapshot(int shard)
    {
        var open = _shards[shard];
        Assert.True(SpinWait.SpinUntil(() => open.Store.FlushedLsn >= open.Last, TimeSpan.FromSeconds(60)));
        using var lease = open.Store.BeginSnapshot().Complete()!;
        Assert.Equal(open.Last, lease.Manifest.Last);
        var reader = new SnapshotReader(lease, 3000);
        var buffer = new byte[reader.ChunkBytesMax];
        var stream = new MemoryStream();
        while (reader.TryRead(buffer, out var length))
            stream.Write(buffer, SnapshotChunk.HeaderBytes, length - SnapshotChunk.HeaderBytes);
        var bytes = stream.ToArray();
        var manifest = lease.Manifest;
        var range = new ArchiveRange
        {
            Shard = shard, First = manifest.Last, Last = manifest.Last, Marks = [new(manifest.Last, manifest.Digest)],
            Terms = manifest.Timeline, FirstTime = _stamp, LastTime = _stamp, Bytes = bytes.Length,
            Phases = MoveMark.PhaseOf(open.Store.Find(MoveMark.Key)) is var phase && ArchivedPhase.IsPastCopy(phase)
                ? [new(manifest.Last, _stamp, phase, 0)]
                : [],
        };

        // The archiver never cuts a manifest, and verification relies on that.
        var cut = Math.Max(bytes.Length / 3, manifest.Encode().Length);
        Put(ArchiveObjectKind.Snapshot, ArchiveNames.Snapshot(shard, manifest.Last, manifest.Id), [bytes[..cut], bytes[cut..]], [range]);
        _archived[shard] = open.Last;
    }

    /// <summary>Like <see cref="Snapshot"/>, by the archiver's own code, with layers of 4 KiB.</summary>
    public async Task<(ArchiveObject Value, long Uploaded)> LayerAsync(int shard, AgeRecipient? recipient = null)
    {
        var open = _shards[shard];
        Assert.True(SpinWait.SpinUntil(() => open.Store.FlushedLsn >= open.Last, TimeSpan.FromSeconds(60)));
        using var lease = open.Store.BeginSnapshot().Complete()!;
        var context = new UploadContext
        {
            Store = Store, Root = Place, Node = Node, Encoding = Encoding, MayUpload = static () => true,
            Retries = ArchiveBench.Retries with { Time = TrueClock },
            Recipients = Encoding.HasFlag(ArchiveEncoding.Age) ? [recipient ?? ArchiveBench.Identity.Recipient] : [],
            UploadSpool = new UploadSpool(Path.Combine(Folder, "spool")),
        };
        var value = await SnapshotUploader.RunAsync(context, lease, 0, _stamp, 0, default, layerBytes: 4096, default);
        _archived[shard] = open.Last;
        return (value, context.Counters.Bytes);
    }

    /// <summary>Writes a cluster description.</summary>
    public string Describe(int sequence, MoveHistory? history)
    {
        var info = new ArchiveInfo
        {
            Sequence = sequence, ClusterId = Cluster, Generation = Place.Generation, History = history,
            ShardCount = history?.Shards.Count ?? _shards.Keys.Count(static shard => shard >= 0),
            CreatedAt = _time, HashSlots = [new(0, 16383, 0)], Settings = new Dictionary<string, string>(),
        };
        ArchiveUpload.PutOneAsync(Store, Place.Path, info.Name, ObjectContent.FromBytes(info.Encode()), ArchiveBench.Retries).GetAwaiter()
            .GetResult();
        return Place.Path + info.Name;
    }

    /// <summary>Writes the cluster description and the heads.</summary>
    public void Finish()
    {
        Describe(sequence: 1, history: null);
        StoreHeads();
    }

    public void StoreHeads()
    {
        var lease = new ArchiveLeaseDocument
        {
            Node = Node, Process = Guid.Empty, Renewal = 1, DurationMs = 30_000, RenewedAt = 8,
                Heads = [.. _shards.Select(item => new ArchiveHead(item.Key, item.Value.Last, item.Value.Store.Digest))],
        };
        Store.PutAsync(Place.Path + lease.Name, ObjectContent.FromBytes(lease.Encode()), PutCondition.None).GetAwaiter().GetResult();
    }

    public RestoreOptions Options(string name) => new()
    {
        Store = Store,
        Root = Place,
        Folder = Path.Combine(Folder, name),
        Identity = new PlainIdentity(),
        FolderOf = static shard => $"shard-{shard}",
        Environment = Environment,
        Identities = [ArchiveBench.Identity],
        Retries = ArchiveBench.Retries with { Time = TrueClock },
    };

    /// <summary>What the data shards of a restored folder hold, opened as a node does it.</summary>
    public string Restored(RestoreReport report, string name, long now = 0)
    {
        var folder = Path.Combine(Folder, name);
        RestoreMark.CheckWhole(Environment.Files, folder);
        var state = Storage.State.NodeStateFile.Inspect(Environment.Files, folder)!;
        Assert.Equal((report.Cluster.Node, report.Cluster.Cluster), (state.NodeId, state.ClusterId!.Value));
        Assert.True(File.Exists(Path.Combine(folder, PlainIdentity.FileName)));
        var all = new Dictionary<int, Dictionary<string, string>>();
        foreach (var shard in report.Shards.Where(static item => item.Shard >= 0))
            all[shard.Shard] = Keys(Path.Combine(folder, $"shard-{shard.Shard}"), shard.Shard, report.Cluster.Cluster, now);
        return Describe(all);
    }

    public void Dispose()
    {
        foreach (var open in _shards.Values)
            open.Close();
        _writers.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    public Dictionary<string, string> Keys(string folder, int shard, Guid cluster, long now)
    {
        var keys = new Dictionary<string, string>();
        var open = RestoringShard.Open(folder, shard, cluster, Environment, isLasting: false, default);
        ulong cursor = 0;
        do
        {
            var found = new List<ValueLocation>();
            cursor = open.Store.ScanCommitted(cursor, 100, found);
            foreach (var location in found)
            {
                var key = new byte[100];
                Assert.Equal(ValueReadOutcome.Copied, open.Store.ReadKey(location, key, out var length));
                var value = new byte[location.ValueLength(length)];
                if (open.Store.ReadFromDisk(location, key.AsSpan(0, length), value, now) == ValueReadOutcome.Copied)
                    keys[System.Text.Encoding.UTF8.GetString(key, 0, length)] = System.Text.Encoding.UTF8.GetString(value);
            }
        }
        while (cursor != 0);
        open.Close();
        return keys;
    }

    private static string Describe(Dictionary<int, Dictionary<string, string>> keys)
    {
        var text = new StringBuilder();
        foreach (var (shard, values) in keys.OrderBy(static item => item.Key))
        {
            foreach (var (key, value) in values.OrderBy(static item => item.Key, StringComparer.Ordinal))
                text.Append(shard).Append(' ').Append(key).Append('=').Append(value).Append('\n');
        }

        return text.ToString();
    }

    private long Stamp() => _stamp = RaisesStamps ? Math.Max(++_time, _stamp + 1) : ++_time;

    private void Appended(int shard, Func<RestoringShard, AppendResult> append)
    {
        Assert.True(append(_shards[shard]).Appended);
        _shards[shard].Commit();
    }

    private static byte[] FileOf(RestoringShard open, Lsn after)
    {
        var target = new MemoryStream();
        using var reader = open.Store.ReadCommitted(Lsn.None);
        RecordFileWriter? writer = null;
        ulong digest = 0;
        var term = Term.None;
        while (reader.MoveNext())
        {
            var record = reader.Current;
            if (record.Lsn > after)
            {
                writer ??= new RecordFileWriter(
                    target, new SegmentHeader(open.Store.Log.Shard, (ulong)record.Lsn.Value, record.Lsn, digest, term, Cluster, 1));
                writer.Append(record);
            }

            digest = XxHash64.Compute(record.Bytes, digest);
            term = record.Term;
        }

        writer!.Finish();
        writer.Dispose();
        return target.ToArray();
    }

    private void Put(ArchiveObjectKind kind, string name, byte[][] plain, IReadOnlyList<ArchiveRange> ranges)
    {
        var files = new List<ArchiveFile>();
        var contents = new List<ObjectContent>();
        foreach (var part in plain)
        {
            var stored = new MemoryStream();
            files.Add(ArchiveContent.Encode(new MemoryStream(part), stored,
                kind == ArchiveObjectKind.Snapshot ? ArchiveNames.SnapshotPart(name, files.Count, Encoding) : name, Encoding,
                [ArchiveBench.Identity.Recipient]));
            contents.Add(ObjectContent.FromBytes(stored.ToArray()));
        }

        var value = new ArchiveObject
        {
            Kind = kind, Name = name, ClusterId = Cluster, Generation = Place.Generation, Node = Node, CreatedAt = _time,
            Encoding = Encoding, PlainBytes = plain.Sum(static part => (long)part.Length), Files = files, Ranges = ranges,
        };
        ArchiveUpload.PutAsync(Store, Place.Path, value, contents, ArchiveBench.Retries).GetAwaiter().GetResult();
    }

    private static byte[] Bytes(string text) => System.Text.Encoding.UTF8.GetBytes(text);

    private sealed class Clock(RealArchive archive) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(archive.TrueNow * TimeSpan.TicksPerMicrosecond);
    }

    /// <summary>A configuration that names the node, and a file.</summary>
    private sealed class PlainIdentity : IRestoredIdentity
    {
        public const string FileName = "founded";

        public long Settle(RestoredCluster cluster, ShardStore shard, Term term, long timestamp)
        {
            var payload = cluster.Node.ToByteArray();
            if (shard.LastConfiguration?.Payload.Span.SequenceEqual(payload) != true)
                shard.AppendConfiguration(term, timestamp, payload);
            return BinaryPrimitives.ReadUInt16LittleEndian(payload) + 1;
        }

        public void Found(RestoredCluster cluster, StorageEnvironment environment, string folder) =>
            File.WriteAllText(Path.Combine(folder, FileName), "");
    }
}
