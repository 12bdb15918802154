namespace Cluster.Sqlite.Replication;

/// <summary>The figures behind one database's metrics. Each has one writer at a time.</summary>
internal sealed class ReplicationCounters
{
    public OperationCounter Syncs { get; } = new();

    public OperationCounter PassiveCheckpoints { get; } = new();

    public OperationCounter TruncateCheckpoints { get; } = new();

    public long DatabaseBytes { get; set; }

    public long WalFileBytes { get; set; }

    public long CapturedWalBytes { get; set; }

    public long FullCopies { get; set; }

    public long ValidationErrors { get; set; }
}

internal sealed class OperationCounter
{
    public long Count { get; private set; }

    public long Errors { get; private set; }

    public double Seconds { get; private set; }

    public T Measure<T>(Func<T> operation)
    {
        long start = TimeProvider.System.GetTimestamp();
        try
        {
            return operation();
        }
        catch
        {
            Errors++;
            throw;
        }
        finally
        {
            Count++;
            Seconds += TimeProvider.System.GetElapsedTime(start).TotalSeconds;
        }
    }
}
