using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Records;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;

namespace Cluster.TestSupport.Writer;

/// <summary>Opens the store in the same way for the killed writer and for the test.</summary>
internal static class KillStore
{
    public static ShardStoreOptions Options(string folder, IStorageScheduler scheduler, ILogListener listener) => new()
    {
        Merge = new MergeOptions { MinBytes = 0, Ratio = 0.3, FileBytes = 1 << 20 },
        Log = new ShardLogOptions
        {
            Folder = Path.Combine(folder, "shard-0"),
            Shard = 0,
            ClusterId = new Guid("11111111-2222-3333-4444-555555555555"),
            Environment = StorageEnvironment.ForProcess(scheduler),
            Listener = listener,
            SegmentBytes = 256 << 10,
            BufferBytes = 256 << 10,
            UnflushedBytesMax = 64 << 10,
        },
    };

    /// <summary>The owner's periodic maintenance. It lets the log be deleted once it is merged.</summary>
    public static void Tend(ShardStore store)
    {
        store.ReleaseBelow(store.CommitLsn.Next);
        store.ReclaimMemory();
    }
}

/// <summary>Prints a line for each LSN that may be acknowledged.</summary>
internal sealed class PrintingListener : ILogListener
{
    private readonly StreamWriter _output = new(Console.OpenStandardOutput()) { AutoFlush = true };

    public void Flushed(Lsn through) => _output.WriteLine(through.Value);

    public void FlushFailed(Exception cause) => Environment.FailFast("the disk failed", cause);
}
