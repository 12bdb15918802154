using System.Text.Json.Serialization;

namespace Cluster.ObjectStores.Stores;

/// <summary>The credentials of a store. Where one is null, it is looked up as the cloud's own tools do.</summary>
internal sealed record StoreKeys(string? AccessKey, string? SecretKey)
{
    /// <summary>The rotation that gave them. Each opens the store again, because a look-up may find other credentials by now.</summary>
    [JsonIgnore]
    public string? Rotation { get; init; }

    public bool AreSameAs(StoreKeys other) => (AccessKey, SecretKey) == (other.AccessKey, other.SecretKey);

    public override string ToString() => nameof(StoreKeys);
}
