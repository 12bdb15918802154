namespace Cluster.Storage.Log;

/// <summary>
/// Gives up a reference to an unlinked segment. The last one makes the file system free its blocks and cached pages, which can take a
/// tenth of a second. So it does not run on a writer's lane. After a crash the file system frees them by itself.
/// </summary>
internal sealed class SegmentCloser(Segment segment) : IStorageParticipant
{
    public void WriteStep() => segment.Release();

    public void SyncStep()
    {
    }
}
