namespace Cluster.Storage.Levels.Legacy;

/// <summary>Up to 0.5.0, a program could decide on some features by a delegate. This puts one in front of the other features.</summary>
internal sealed class ReleasedFeatures(IFeatures others, Feature decided, Func<bool> allows) : IFeatures
{
    /// <summary>What the public constructors of 0.5.0 allowed. No later feature joins it.</summary>
    public static IFeatures Default { get; } = Features.At(Features.LevelOf(Feature.StoredSettings));

    public static IFeatures With(IFeatures others, Feature decided, Func<bool> allows) => new ReleasedFeatures(others, decided, allows);

    /// <summary>The delegate keeps these features, so it can be wrapped and set again.</summary>
    public static Func<bool> Ask(IFeatures features, Feature feature) => () => features.Allows(feature);

    public bool Allows(Feature feature) => feature == decided ? allows() : others.Allows(feature);

    public bool Expects(Feature feature) => others.Expects(feature);
}
