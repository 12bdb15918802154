using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Buckets;

internal static class BucketUndo
{
    public static Task<int> RunAsync(UndoJob job, NamedData.Documents named, CancellationToken cancellation) => throw new NotSupportedException();
}
