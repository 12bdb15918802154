namespace Cluster.Hosting;

/// <summary>
/// A shard's feed that was read to its end. It is confirmed before its children's. Otherwise a restart could deliver a key's old change
/// again, and its newer one not.
/// </summary>
/// <param name="through">0 if the shard has no slot to confirm.</param>
internal sealed class EndedFeed(int shard, long through, EndedFeed[] earlier)
{
    public ChangeBatch Last { get; } = new(shard, through, []) { Earlier = earlier };

    public bool IsConfirmed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
