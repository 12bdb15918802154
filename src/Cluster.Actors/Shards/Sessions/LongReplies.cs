using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>
/// Replies that do not fit in a record's stamp lie in a page of that record (C20). Otherwise a failover could lose what a pop has
/// returned. The pages form a ring by LSN, and each ends with its LSN.
/// </summary>
internal static class LongReplies
{
    /// <summary>Far more records than a new leader has before the retries arrive.</summary>
    public const int Slots = 1 << 16;

    /// <summary>Longer replies are not kept.</summary>
    public const int BytesMax = 4 << 20;

    public static PageKey KeyOf(Lsn lsn) => new(new PageOwner(0, 1), (uint)(lsn.Value % Slots));
}
