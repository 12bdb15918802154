using Cluster.Buckets;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Buckets;

public sealed class FileBucketScenarios : BucketContract, IDisposable
{
    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    protected override IBucket Open() => BucketClient.Open(Path.Combine(_folder.Path, "b"), new() { BusyTimeout = Poll.Patience });
}
