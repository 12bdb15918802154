using Cluster.Shards.Resharding;
using Cluster.Storage.Keys;
using Xunit;

namespace Cluster.Shards.Tests.Resharding;

public sealed class MarkRulesTests
{
    private const int Move = 2, Lsn = 100;

    [Fact]
    public void A_new_attempt_is_numbered_by_its_record_and_undoes_a_pause() =>
        Assert.Equal(new MoveMark(MovePhase.Moving, Move, Lsn, Lsn), OfParent(MovePhase.Paused, MovePhase.Moving, attempt: 0));

    [Fact]
    public void A_deposed_driver_can_neither_pause_nor_seal_nor_cancel()
    {
        Assert.Null(OfParent(MovePhase.Moving, MovePhase.Paused, attempt: 9));
        Assert.Null(OfParent(MovePhase.Paused, MovePhase.Sealed, attempt: 9));
        Assert.Null(OfParent(MovePhase.Moving, MovePhase.Open, attempt: 9));
        Assert.NotNull(OfParent(MovePhase.Moving, MovePhase.Open, attempt: 10));
    }

    [Fact]
    public void Only_a_paused_parent_is_sealed()
    {
        Assert.Null(OfParent(MovePhase.Moving, MovePhase.Sealed, attempt: 10));
        Assert.Equal(MovePhase.Sealed, OfParent(MovePhase.Paused, MovePhase.Sealed, attempt: 10)?.Phase);
    }

    [Fact]
    public void A_decided_move_takes_no_further_mark()
    {
        foreach (var wanted in Enum.GetValues<MovePhase>())
        {
            Assert.All([0, 10, 11], attempt => Assert.Null(OfParent(MovePhase.Sealed, wanted, attempt)));
            Assert.All([0, 10, 11], attempt => Assert.Null(OfParent(MovePhase.Open, wanted, attempt)));
        }
    }

    [Fact]
    public void A_child_takes_each_part_once_and_in_order()
    {
        var now = new MoveMark(MovePhase.Filling, Move, Attempt: 10, Sequence: 4);

        var taken = Enumerable.Range(0, 8).Where(part => MarkRules.Next(now, now with { Sequence = part }, Move, Lsn) is not null);

        Assert.Equal([5], taken);
        Assert.Null(MarkRules.Next(now, now with { Attempt = 9, Sequence = 5 }, Move, Lsn));
        Assert.Null(MarkRules.Next(now, now with { Phase = MovePhase.Open }, Move, Lsn));
    }

    [Fact]
    public void A_later_attempt_begins_in_a_child_with_a_wipe_or_with_part_one()
    {
        var now = new MoveMark(MovePhase.Filling, Move, Attempt: 10, Sequence: 4);

        var taken = Enumerable.Range(0, 8).Where(at => MarkRules.Next(now, now with { Attempt = 11, Sequence = at }, Move, Lsn) != null);

        Assert.Equal([0, 1], taken);
        Assert.Null(MarkRules.Next(now with { Phase = MovePhase.Ready }, now with { Attempt = 11, Sequence = 1 }, Move, Lsn));
    }

    [Fact]
    public void The_golden_mark_is_read_and_written_unchanged()
    {
        byte[] golden = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "move-mark-v1.value"));
        var mark = new MoveMark(MovePhase.Ready, 3, 0x0102030405, 77, 1_700_000_000_000);

        Assert.Equal(mark, MoveMark.Read(golden));
        Assert.Equal(golden, mark.ToValue());
    }

    private static MoveMark? OfParent(MovePhase now, MovePhase wanted, int attempt) =>
        MarkRules.Next(new MoveMark(now, Move, Attempt: 10), new MoveMark(wanted, Move, attempt), bornIn: 0, Lsn);
}
