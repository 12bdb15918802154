using Cluster.Storage.Levels.Legacy;

namespace Cluster.Commands;

public sealed partial class Keyspace
{
    public Keyspace(IStagedKeys staged, IShardCommands commands) : this(staged, commands, ReleasedFeatures.Default)
    {
    }

    /// <summary>Whether every node can read a head with an end buffer (C30).</summary>
    public Func<bool> AllowsEndBuffers
    {
        get => ReleasedFeatures.Ask(Features, Feature.EndBuffers);
        set => Features = ReleasedFeatures.With(Features, Feature.EndBuffers, value);
    }
}
