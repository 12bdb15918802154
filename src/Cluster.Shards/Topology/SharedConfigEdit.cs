namespace Cluster.Shards.Topology;

/// <summary>Applies a node's change. Returns the next topology, or a RESP error.</summary>
internal delegate (string Error, TopologyContent? Changed) SharedConfigEdit(TopologyContent content, Guid sender, SharedConfig change);
