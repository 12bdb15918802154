namespace Cluster.Server.Api.Joining;

internal sealed record TokenDocument(string Token, DateTimeOffset ExpiresAt);

/// <param name="Certificates">PEM.</param>
internal sealed record AuthorityDocument(string Certificates);

internal sealed record JoinRequest(string Token);

/// <summary>All that a new node needs. It holds the cluster's secrets.</summary>
/// <param name="Name">cluster.name</param>
/// <param name="Settings">Those that the cluster stores.</param>
/// <param name="Credentials">Those for the archive that the answering node has.</param>
/// <param name="AuthorityKey">Null if each node brings its own certificate.</param>
internal sealed record JoinDocument(
    string Name, string[] Seeds, string Secret, Dictionary<string, string> Settings, Dictionary<string, string> Credentials,
    string? AuthorityKey = null);
