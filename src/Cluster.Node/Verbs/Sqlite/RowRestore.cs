using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Sqlite;

internal static class RowRestore
{
    public static Task<int> RunAsync(RestoreJob job, NamedData.Rows named, CancellationToken cancellation) => throw new NotSupportedException();
}
