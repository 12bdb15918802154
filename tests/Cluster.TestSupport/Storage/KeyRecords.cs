using Cluster.Storage.Records;
using Cluster.Storage.Store;

namespace Cluster.TestSupport.Storage;

internal static class KeyRecords
{
    /// <summary>Counts committed records of keys. A difference of LSNs would include the control records of a leader's timer.</summary>
    public static int CountAfter(ShardStore store, Lsn after)
    {
        using var reader = store.ReadCommitted(after);
        int count = 0;
        while (reader.MoveNext())
            if (reader.Current.Kind == RecordKind.Keys) count++;
        return count;
    }
}
