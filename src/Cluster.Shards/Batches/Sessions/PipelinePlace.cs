namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// What the client's node tells the leader about the batches before a forwarded write. It also promises C74 and C76 with it.
/// </summary>
/// <param name="Unanswered">How many of the preceding sequences have not returned to the connection.</param>
/// <param name="FollowsDeferred">An earlier command of its chain was deferred, perhaps by another leader.</param>
internal readonly record struct PipelinePlace(int Unanswered, bool FollowsDeferred)
{
    /// <summary>More than a shard keeps of a session.</summary>
    public const int UnansweredMax = 127;

    private const byte DeferredFlag = 128;

    public byte Bits => (byte)(Unanswered | (FollowsDeferred ? DeferredFlag : 0));

    public static PipelinePlace FromBits(byte bits) => new(bits & UnansweredMax, (bits & DeferredFlag) != 0);
}
