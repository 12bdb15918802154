using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// The nodes that scenarios without faults share. No leader changes, because that would end a WATCH. They have three shards, so that
/// commands on the keys of several are compared with Redis.
/// </summary>
public sealed class PatientCluster : SharedCluster
{
    private protected override ThreeNodes NewNodes() =>
        ThreeNodes.Patient("cluster.shards=3", "cluster.balance-leaders-after=0s", Contents.KeepsDates);
}

[CollectionDefinition(Name)]
public class PatientClusterUsers : ICollectionFixture<PatientCluster>
{
    public const string Name = "patient cluster";
}
