using System.Buffers.Binary;
using System.Diagnostics;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Records;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;

namespace Cluster.Bench.Storage.Rows;

/// <summary>Restores a data folder from a local archive.</summary>
internal static class RestoreRows
{
    private const int Shards = 2;
    private const int SegmentBytes = 64 << 20;
    private const int ValueBytes = 1000;
    private static readonly Guid Cluster = new("55555555-0000-0000-0000-000000000001");
    private static readonly ArchiveRoot Root = new("", Cluster, 0);

    public static readonly Row Folder = new(
        "restore",
        "restore 2 shards, 1 KB values, from compressed segments in a folder",
        "MB/s",
        [new Aim("≥ 200 MB/s, or 60 % of the device", static sample => Math.Max(sample.Ours / 200, sample.Ours / (0.6 * sample.Raw!.Value)),
            1, AtLeast: true)],
        Measure)
    {
        Note = "raw: writes of 1 MiB, each with fdatasync",
    };

    private static Sample Measure(Workplace place)
    {
        var folder = place.NewFolder("restore");
        var store = FolderObjectStore.Open(Path.Combine(folder, "archive"));
        long bytes = 0;
        for (var shard = 0; shard < Shards; shard++)
            bytes += Fill(store, shard, place.Options.Quick ? 1 : 4, SegmentBytes);
        Fill(store, shard: -1, segments: 1, segmentBytes: 4096);
        var info = new ArchiveInfo
        {
            Sequence = 1, ClusterId = Cluster, Generation = 0, ShardCount = Shards, CreatedAt = 1, HashSlots = [],
            Settings = new Dictionary<string, string>(),
        };
        store.PutAsync(Root.Path + info.Name, ObjectContent.FromBytes(info.Encode()), PutCondition.None).GetAwaiter().GetResult();
        place.Settle();
        var raw = RawDevice.WritesPerSecond(folder, 1 << 20, TimeSpan.FromSeconds(1)) * (1 << 20) / 1e6;

        using var writers = new WriterPool();
        var options = new RestoreOptions
        {
            Store = store, Root = Root, Folder = Path.Combine(folder, "restored"), Identity = new NoIdentity(),
                FolderOf = static shard => $"shard-{shard}", Environment = StorageEnvironment.ForProcess(writers),
        };
        var watch = Stopwatch.StartNew();
        var processor = Process.GetCurrentProcess().TotalProcessorTime;
        ArchiveRestore.RunAsync(options, RestoreRequest.Latest).GetAwaiter().GetResult();
        var seconds = watch.Elapsed.TotalSeconds;
        processor = Process.GetCurrentProcess().TotalProcessorTime - processor;
        Directory.Delete(folder, recursive: true);
        return new Sample(bytes / 1e6 / seconds)
        {
            Raw = raw,
            Figures = [new Figure("processor", processor.TotalSeconds / (bytes / 1e9), "s/GB")]
        };
    }

    /// <summary>Returns the size of the log in bytes.</summary>
    private static long Fill(FolderObjectStore store, int shard, int segments, int segmentBytes)
    {
        var random = new Random(shard);
        var record = new byte[RecordFormat.HeaderBytes + (int)KeyOperationWriter.Length(16, ValueBytes, 0)];
        var (key, value) = (new byte[16], new byte[ValueBytes]);
        var (lsn, digest, term) = (Lsn.None, 0UL, Term.None);
        long bytes = 0;
        for (var segment = 0; segment < segments; segment++)
        {
            var plain = new MemoryStream(segmentBytes + (1 << 20));
            var first = lsn.Next;
            using (var writer = new RecordFileWriter(plain, new SegmentHeader(shard, (ulong)first.Value, first, digest, term, Cluster, 1)))
            {
                while (writer.Bytes < segmentBytes)
                {
                    lsn = lsn.Next;
                    random.NextBytes(key);

                    // Half of a value is noise, half repeats.
                    random.NextBytes(value.AsSpan(0, ValueBytes / 2));
                    BinaryPrimitives.WriteInt32LittleEndian(record, record.Length);
                    record[RecordFormat.KindOffset] = (byte)RecordKind.Keys;
                    BinaryPrimitives.WriteInt64LittleEndian(record.AsSpan(RecordFormat.LsnOffset), lsn.Value);
                    BinaryPrimitives.WriteInt64LittleEndian(record.AsSpan(RecordFormat.TermOffset), 1);
                    BinaryPrimitives.WriteInt64LittleEndian(record.AsSpan(RecordFormat.TimestampOffset), lsn.Value);
                    KeyOperationWriter.Write(record.AsSpan(RecordFormat.HeaderBytes), KeyOperationKind.Put, key, value, 0);
                    writer.Append(RecordView.FromTrusted(record));
                }

                writer.Finish();
                (digest, term) = (writer.Digest, writer.Term);
            }

            Put(store, shard, first, lsn, plain.ToArray());
            bytes += plain.Length;
        }

        return bytes;
    }

    private static void Put(FolderObjectStore store, int shard, Lsn first, Lsn last, byte[] plain)
    {
        var range = RangeScan.Read(new MemoryStream(plain), plain.Length, last, Cluster, 0, "made here");
        var name = ArchiveNames.Segment(shard, new Term(1), first, last, ArchiveEncoding.Lz4);
        var stored = new MemoryStream();
        var file = ArchiveContent.Encode(new MemoryStream(plain), stored, name, ArchiveEncoding.Lz4, []);
        var value = new ArchiveObject
        {
            Kind = ArchiveObjectKind.Segment, Name = name, ClusterId = Cluster, Generation = 0, Node = Cluster, CreatedAt = 1,
                Encoding = ArchiveEncoding.Lz4, PlainBytes = plain.Length, Files = [file], Ranges = [range],
        };
        ArchiveUpload.PutAsync(store, Root.Path, value, [ObjectContent.FromBytes(stored.ToArray())], new RetryPolicy())
            .GetAwaiter()
            .GetResult();
    }

    private sealed class NoIdentity : IRestoredIdentity
    {
        public long Settle(RestoredCluster cluster, ShardStore shard, Term term, long timestamp) => 1;

        public void Found(RestoredCluster cluster, StorageEnvironment environment, string folder)
        {
        }
    }
}
