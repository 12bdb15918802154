namespace Cluster.Storage.Levels;

/// <summary>The <see cref="Features"/> of the newest topology that a node has adopted. Before the first, it allows nothing.</summary>
internal sealed class CurrentFeatures : IFeatures
{
    private readonly Lock _gate = new();
    private volatile int _level;
    private volatile int _requiredLevel;

    public bool Allows(Feature feature) => _level >= Features.LevelOf(feature);

    public bool Expects(Feature feature) => _requiredLevel >= Features.LevelOf(feature);

    /// <summary>Levels never fall (M11), so the features of an older topology change nothing.</summary>
    public void Adopt(Features features)
    {
        lock (_gate)
        {
            // In this order, whatever is allowed is expected too.
            _requiredLevel = Math.Max(_requiredLevel, features.RequiredLevel);
            _level = Math.Max(_level, features.Level);
        }
    }
}
