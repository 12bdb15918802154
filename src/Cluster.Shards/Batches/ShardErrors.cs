using System.Text;
using Cluster.Shards.Wire;
using Cluster.Storage.Log.Writing;

namespace Cluster.Shards.Batches;

/// <summary>
/// Definite rejections (C1): the command was not appended. For an unknown outcome see <see cref="BatchReplies.SetUnknown"/>.
/// </summary>
internal static class ShardErrors
{
    public static ReadOnlySpan<byte> NoLeader =>
        "CLUSTERDOWN the shard has no leader; a majority of its replicas is needed: CLUSTER PLACEMENT lists unreachable nodes"u8;
    public static ReadOnlySpan<byte> NotAccepted => "TRYAGAIN the shard's leader did not accept the command in time"u8;
    public static ReadOnlySpan<byte> LeaderChanged => "TRYAGAIN the shard's leader changed before the command took effect"u8;
    public static ReadOnlySpan<byte> NotConfirmed =>
        "CLUSTERDOWN the shard's leader could not confirm its leadership in time: CLUSTER PLACEMENT lists unreachable nodes"u8;
    public static ReadOnlySpan<byte> PendingFull => "TRYAGAIN too many writes of the shard wait for a majority of its replicas"u8;
    public static ReadOnlySpan<byte> LogFull => "TRYAGAIN too many writes of the shard wait for the disk"u8;
    public static ReadOnlySpan<byte> LargeValuesWait => "TRYAGAIN too many large values are on their way to the shard's replicas"u8;
    public static ReadOnlySpan<byte> DiskFull =>
        "MISCONF the disk of the shard's leader is full or cannot be written, or a majority has no room; writes resume automatically"u8;
    public static ReadOnlySpan<byte> ArchiveBehind =>
        "MISCONF too much of the shard's log waits for the archive (CLUSTER ARCHIVE STATUS); writes resume once it has caught up"u8;
    public static ReadOnlySpan<byte> TooLarge => "ERR key or value too large: a key has at most 1 MiB, and a value 64 MiB"u8;
    public static ReadOnlySpan<byte> ReadersBusy => "TRYAGAIN too many reads wait for the disk"u8;
    public static ReadOnlySpan<byte> LongCommand => "TRYAGAIN the shard is busy with a long command or script"u8;
    public static ReadOnlySpan<byte> BeingMoved => "TRYAGAIN the shard waits for the end of a move"u8;
    public static ReadOnlySpan<byte> SessionOfParent => Encoding.UTF8.GetBytes(PeerErrors.SessionOfParent);
    public static ReadOnlySpan<byte> SessionMoved =>
        "SESSIONMOVED nothing was applied: the session began before its shard was moved, so start a new session"u8;
    public static ReadOnlySpan<byte> Withdrawn => "TRYAGAIN the client no longer waits"u8;
    public static ReadOnlySpan<byte> ScansBusy => "TRYAGAIN too many SCAN commands are in progress"u8;
    public static ReadOnlySpan<byte> PatternTooCostly => "ERR the MATCH pattern takes too long on one key: use a shorter pattern"u8;
    public static ReadOnlySpan<byte> WritersThrottled =>
        "TRYAGAIN writes of the shard are throttled until a replica has finished its resync"u8;
    public static ReadOnlySpan<byte> QuorumSlow =>
        "TRYAGAIN writes of the shard are throttled until a majority of its replicas catches up"u8;
    public static ReadOnlySpan<byte> EvictionBehind => "TRYAGAIN writes of the shard wait until enough keys are evicted"u8;
    public static ReadOnlySpan<byte> Loading => "LOADING the replica on this node is recovering"u8;
    public static ReadOnlySpan<byte> Stopping => "CLUSTERDOWN the shard is stopping on this node: ask another one"u8;
    public static ReadOnlySpan<byte> Failed => Encoding.UTF8.GetBytes(PeerErrors.StorageFailed);

    public static ReadOnlySpan<byte> Damaged => Encoding.UTF8.GetBytes(PeerErrors.ValueDamaged);
    public static ReadOnlySpan<byte> TransferFailed => "TRYAGAIN the leadership transfer timed out: the leader has not changed"u8;
    public static ReadOnlySpan<byte> TransferElsewhere => "TRYAGAIN a node other than the target leads the shard now"u8;
    public static ReadOnlySpan<byte> TransferUnderWay => "TRYAGAIN leadership of the shard is being transferred"u8;
    public static ReadOnlySpan<byte> NotAVoter =>
        "ERR that node is not a voter of the shard: CLUSTER SHARDS lists the voters, CLUSTER ADDVOTER adds one"u8;
    public static ReadOnlySpan<byte> BookmarkLost =>
        "BOOKMARKLOST a failover truncated a record of the bookmark: read the data again and take a new bookmark"u8;
    public static ReadOnlySpan<byte> BookmarkNotReached => "TRYAGAIN the replica on this node has not reached the bookmark in time"u8;
    public static ReadOnlySpan<byte> BookmarksFull => "TRYAGAIN too many clients wait for bookmarks"u8;
    public static ReadOnlySpan<byte> NewCopyNeeded => "TRYAGAIN the replica on this node needs a resync and cannot check bookmarks"u8;
    public static ReadOnlySpan<byte> NobodyReachable =>
        "NOREPLICAS no other voter of the shard is reachable: CLUSTER PLACEMENT lists unreachable nodes"u8;

    /// <summary>Completes the batch, with this error for every command that has no reply yet.</summary>
    public static void Reject(this CommandBatch batch, ReadOnlySpan<byte> error)
    {
        batch.RefuseUnanswered(error);
        batch.Complete();
    }

    /// <summary>The shard's actor has ended. If a move has dropped the shard, this node is as good as any other.</summary>
    public static void RejectAsStopped(this CommandBatch batch) =>
        batch.Reject(batch.Router?.Map.Is(batch.Shard, ShardLife.Gone) == true ? "TRYAGAIN the keys have moved to new shards"u8 : Stopping);

    public static ReadOnlySpan<byte> Of(AppendRefusal refusal) => refusal switch
    {
        AppendRefusal.PendingFull => PendingFull,
        AppendRefusal.LogFull => LogFull,
        AppendRefusal.DiskFull => DiskFull,
        AppendRefusal.TooLarge => TooLarge,
        _ => Failed,
    };
}
