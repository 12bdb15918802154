namespace Cluster.Replication;

/// <summary>What the commit policies count in some voters of a shard.</summary>
/// <param name="Others">Those beside the leader.</param>
internal readonly record struct PolicyCopies(int Voters, int Others, int Regions);
