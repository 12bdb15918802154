using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>The nodes that scenarios without faults share. No leader changes, because that would end a WATCH.</summary>
public sealed class PatientCluster : SharedCluster
{
    private protected override ThreeNodes NewNodes() => ThreeNodes.Patient("cluster.balance-leaders-after=0s", Contents.KeepsDates);
}

[CollectionDefinition(Name)]
public class PatientClusterUsers : ICollectionFixture<PatientCluster>
{
    public const string Name = "patient cluster";
}
