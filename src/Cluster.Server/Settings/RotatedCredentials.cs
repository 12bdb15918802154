using Cluster.ObjectStores.Stores;

namespace Cluster.Server.Settings;

/// <summary>The archive's credentials from their last rotation, as a node's file has them (docs/formats/start-folder.md).</summary>
/// <param name="Id">That of the rotation. It is random, because a hash would confirm a guess at a weak password.</param>
/// <param name="Replaced">The digests of earlier credentials, newest first.</param>
/// <param name="Former">The store that a move of the archive leaves, if its credentials differ.</param>
internal sealed record RotatedCredentials(string Id, StoreKeys Keys, string[]? Replaced = null, FormerStore? Former = null)
{
    /// <summary>Null if those of the node's configuration hold for that URL.</summary>
    public StoreKeys? For(string url) => url == Former?.Url ? Former.Keys : Keys with { Rotation = Id };
}

/// <param name="Keys">Null for those of each node's configuration.</param>
internal sealed record FormerStore(string Url, StoreKeys? Keys);
