using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Archive;

internal static class KeyUndo
{
    public static Task<int> RunAsync(UndoJob job, NamedData.Keys named, CancellationToken cancellation) => throw new NotSupportedException();
}
