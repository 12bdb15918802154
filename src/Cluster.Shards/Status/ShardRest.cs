namespace Cluster.Shards.Status;

/// <summary>A leader's proof that no record after <paramref name="Last"/> can commit with a timestamp up to that time, in µs.</summary>
internal sealed record ShardRest(Term Term, Lsn Last, long Through);
