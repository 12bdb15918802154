namespace Cluster.Buckets;

/// <param name="Version">Differs when the stored document differs. It is plain text, so it fits a form field or an ETag.</param>
public sealed record Versioned<T>(T Document, string Version);
