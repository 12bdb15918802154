using Cluster.Shards.Topology.Bootstrap;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

/// <summary>Nodes with bootstrap-expect = 1 that start together, and at first know only their seed node.</summary>
public sealed class SoleFounderTests
{
    [Fact]
    public void A_founder_forms_no_second_cluster_beside_one_whose_founder_only_the_seed_node_sees()
    {
        Founder first = new(1), second = new(2), seed = new(3);
        first.Ask(seed);
        Assert.NotNull(first.Core.Committed);
        second.Ask(seed);
        Assert.Null(second.Core.Committed);

        // The seed node now knows the cluster, but is not yet its member.
        first.Ask(seed);
        second.Ask(seed);
        Assert.Null(second.Core.Committed);
    }

    private sealed class Founder
    {
        private readonly NodeEntry _entry;

        public Founder(int id)
        {
            _entry = new(new Guid(id, 0, 0, new byte[8]), $"node-{id}", $"akka.tcp://cluster@127.0.0.1:{id}", "", "", "");
            Core = new(_entry, expect: 1, shards: 1, replicas: 3, new BootstrapTests.MemoryStore(), Guid.NewGuid, FeatureRange.OfThisBuild);
        }

        public BootstrapCore Core { get; }

        private ContactInfo Info =>
            new(false, _entry, 1, 1, false, Core.Committed?.ClusterId ?? Guid.Empty, Expect: 1, Core.Sees(now: 1), "", [], 0);

        public void Ask(Founder other)
        {
            other.Core.Heard(Info, now: 1);
            Core.Heard(other.Info, now: 1);
            Core.Tick(now: 1);
        }
    }
}
