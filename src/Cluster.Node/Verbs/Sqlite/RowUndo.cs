using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Sqlite;

internal static class RowUndo
{
    public static Task<int> RunAsync(UndoJob job, NamedData.Rows named, CancellationToken cancellation) => throw new NotSupportedException();
}
