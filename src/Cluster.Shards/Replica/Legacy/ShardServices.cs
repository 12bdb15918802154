using Cluster.Storage.Levels.Legacy;

namespace Cluster.Actors.Shards;

public sealed partial record ShardServices
{
    public ShardServices() : this(ReleasedFeatures.Default)
    {
    }

    /// <summary>Whether the cluster's feature level allows pages. Thread-safe.</summary>
    public Func<bool> AllowsPages
    {
        get => ReleasedFeatures.Ask(Features, Feature.Pages);
        init => Features = ReleasedFeatures.With(Features, Feature.Pages, value);
    }

    /// <summary>Whether the cluster's feature level allows end buffers in lists and streams. Thread-safe.</summary>
    public Func<bool> AllowsEndBuffers
    {
        get => ReleasedFeatures.Ask(Features, Feature.EndBuffers);
        init => Features = ReleasedFeatures.With(Features, Feature.EndBuffers, value);
    }
}
