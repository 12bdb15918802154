namespace Cluster.Server.Control.StoredConfig;

/// <summary>The document of /api/shared-config.</summary>
/// <param name="Epoch">The users and settings of this topology, or of a later one, are in force on the node.</param>
internal sealed record SharedConfigState(long Epoch, bool IsShared = true);
