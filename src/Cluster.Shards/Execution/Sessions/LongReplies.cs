using System.Collections;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Usage;

namespace Cluster.Shards.Execution.Sessions;

/// <summary>
/// Replies that do not fit in a record's stamp lie in a page (C20). Otherwise a failover could lose what a pop has returned.
/// The pages form a ring by LSN, and each ends with its LSN, or with its complement if it has <see cref="ReplyQuotes"/>.
/// An instance knows the slots that its leader has written in this period of the <see cref="Upkeep.PageSweep"/> and in the one before.
/// </summary>
internal sealed class LongReplies
{
    /// <summary>Far more records than a new leader has before the retries arrive.</summary>
    public const int Slots = 1 << 16;

    /// <summary>What a page holds. Longer replies are not kept.</summary>
    public const int BytesMax = KeyOperationFormat.ValueBytesMax - sizeof(long);

    public static readonly PageOwner Owner = ReplacedValues.ReplyOwner;

    private BitArray? _current, _previous;

    public static PageKey KeyOf(Lsn lsn) => new(Owner, (uint)SlotOf(lsn));

    public void Add(Lsn lsn) => (_current ??= new BitArray(Slots))[SlotOf(lsn)] = true;

    public bool HasSlotOf(Lsn lsn) => _current?[SlotOf(lsn)] == true || _previous?[SlotOf(lsn)] == true;

    public void BeginPeriod() => (_previous, _current) = (_current, null);

    private static int SlotOf(Lsn lsn) => (int)(lsn.Value % Slots);
}
