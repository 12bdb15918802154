namespace Cluster.ObjectStores.Stores;

/// <summary>The credentials of a store. Where one is null, it is looked up as the cloud's own tools do.</summary>
internal sealed record StoreKeys(string? AccessKey, string? SecretKey)
{
    public override string ToString() => nameof(StoreKeys);
}
