using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Segments;

/// <summary>
/// Gives up a reference to an unlinked segment. The last one frees a small file at once, and a release may have many of those. So it
/// does not run on a writer's lane. A large file goes on to the <see cref="FileReclaimer"/>.
/// </summary>
internal sealed class SegmentCloser(Segment segment) : IStorageParticipant
{
    public void WriteStep() => segment.Release();

    public void SyncStep()
    {
    }
}
