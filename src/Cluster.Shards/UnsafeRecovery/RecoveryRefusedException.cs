namespace Cluster.Actors.Membership.Recovery;

/// <summary>The unsafe recovery is invalid or ambiguous, and nothing was changed. The one-line message says what to do instead.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RecoveryRefusedException(string message) : Exception(message);
