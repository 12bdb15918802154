namespace Cluster.Storage.Levels;

/// <summary>
/// What a writer asks before it uses a <see cref="Feature"/>. A part that outlives a raise gets the node's <see cref="CurrentFeatures"/>.
/// It takes them in its constructor, so none can be built without. Any thread.
/// </summary>
internal interface IFeatures
{
    /// <summary>Every node reads it, and will in the future (M8).</summary>
    bool Allows(Feature feature);

    /// <summary>Another node may use it already, although this one has not learned that it is allowed (M9).</summary>
    bool Expects(Feature feature);
}
