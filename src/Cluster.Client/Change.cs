namespace Cluster.Client;

/// <summary>A change of one entity or document. The copy consists of inserts.</summary>
/// <param name="Old">Null for an insert.</param>
/// <param name="New">Null for a delete. An update may change the key of a row.</param>
/// <param name="Time">When the write was made. Null in the copy.</param>
public sealed record Change<T>(T? Old, T? New, DateTimeOffset? Time) where T : class;
