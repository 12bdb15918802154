using Cluster.Storage.Levels.Legacy;

namespace Cluster.Storage.Archive.Upload;

public sealed partial class ArchiveSource
{
    public ArchiveSource(ShardStore store, Term term)
        : this(store, term, ReleasedFeatures.With(Levels.Features.None, Feature.ArchiveBranches, static () => true))
    {
    }

    /// <summary>False while the shard may get a leader that knows no branches, and would continue the abandoned one.</summary>
    public Func<bool> AllowsBranches
    {
        get => ReleasedFeatures.Ask(Features, Feature.ArchiveBranches);
        init => Features = ReleasedFeatures.With(Features, Feature.ArchiveBranches, value);
    }
}
