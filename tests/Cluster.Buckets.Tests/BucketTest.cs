using System.IO.Compression;

namespace Cluster.Buckets.Tests;

/// <summary>Gives a test a folder, and closes the buckets that it has opened.</summary>
public abstract class BucketTest : IDisposable
{
    /// <summary>Syncs and replicates only on Flush.</summary>
    protected static readonly BucketOptions Manual = new()
    {
        Durability = Durability.Manual, SyncThreshold = int.MaxValue, BusyTimeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>So small that transactions spill and checkpoints are frequent.</summary>
    protected static readonly BucketOptions Tiny = Manual with { CacheBytes = 0, CheckpointPages = 16, ChangeBytes = 12_000 };

    protected static readonly ReplicationOptions NoTimers =
        new() { Interval = Timeout.InfiniteTimeSpan, Timeout = Timeout.InfiniteTimeSpan };
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("buckets-");
    private readonly List<Bucket> _opened = [];

    public void Dispose()
    {
        _opened.ForEach(bucket => bucket.Dispose());
        _folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    protected static BsonDocument Doc(int id, int padding = 10) =>
        new() { ["_id"] = id, ["n"] = id % 7, ["pad"] = new string('x', padding) };

    protected static IEnumerable<BsonDocument> Docs(int first, int count, int padding = 10) =>
        Enumerable.Range(first, count).Select(id => Doc(id, padding));

    protected static BucketException Fails(BucketError error, Action action)
    {
        var thrown = Assert.Throws<BucketException>(action);
        Assert.Equal(error, thrown.Error);
        return thrown;
    }

    /// <summary>Returns the number of pages that were sent.</summary>
    protected static int CatchUp(Bucket primary, Bucket replica, int maxBytes = 1 << 20)
    {
        int pages = 0;
        for (; primary.ReadReplicationBatch(replica.ReplicationCursor, maxBytes) is { } batch; pages += batch.PageCount)
            Assert.Equal(batch.Next, replica.ApplyReplicationBatch(batch.Data));
        return pages;
    }

    protected static ReplicationResult Apply(Bucket replica, ReplicationBatch batch)
    {
        replica.ApplyReplicationBatch(batch.Data);
        return ReplicationResult.Ok;
    }

    /// <summary>Both buckets must encode batches alike.</summary>
    protected static void AssertSamePages(Bucket primary, Bucket replica)
    {
        Assert.Equal(primary.ReplicationCursor, replica.ReplicationCursor);
        Assert.True(Pages(primary).AsSpan().SequenceEqual(Pages(replica)));
        replica.Verify();

        static byte[]? Pages(Bucket bucket) => bucket.ReadReplicationBatch(default, int.MaxValue)?.Data;
    }

    protected string PathOf(string name) => Path.Combine(_folder.FullName, name);

    protected Bucket Open(string name = "primary", BucketOptions? options = null)
    {
        _opened.Add(Bucket.Open(PathOf(name), options ?? Manual));
        return _opened[^1];
    }

    protected Bucket OpenGolden(string name, BucketOptions? options = null)
    {
        string path = Path.Combine(AppContext.BaseDirectory, "fixtures", $"{name}.bucket.gz");
        using (var packed = new GZipStream(File.OpenRead(path), CompressionMode.Decompress))
        using (var file = File.Create(PathOf("primary"))) packed.CopyTo(file);
        return Open(options: options);
    }
}
