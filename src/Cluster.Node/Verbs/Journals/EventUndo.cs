using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Journals;

internal static class EventUndo
{
    public static Task<int> RunAsync(UndoJob job, NamedData.Events named, CancellationToken cancellation) => throw new NotSupportedException();
}
