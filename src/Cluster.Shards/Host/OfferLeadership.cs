using System.Collections.Immutable;

namespace Cluster.Shards.Host;

/// <summary>From the discovery actor. A leader transfers to one of these nodes if that is no worse a leader. There is no reply.</summary>
internal sealed record OfferLeadership(ImmutableArray<Guid> Nodes);
