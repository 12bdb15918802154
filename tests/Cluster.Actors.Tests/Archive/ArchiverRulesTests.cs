using Akka.Event;
using Cluster.Actors.Archive;
using Cluster.Archive.Upload;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Records;
using Xunit;

namespace Cluster.Actors.Tests.Archive;

public sealed class ArchiverRulesTests
{
    [Theory, InlineData(true, true, true), InlineData(false, false, true), InlineData(false, true, false)]
    public void A_failure_ends_when_its_task_passes_to_another_node(bool isWanted, bool mayUpload, bool isFailing)
    {
        var round = new ArchiveRound("test", TimeSpan.FromSeconds(1), static _ => Task.FromResult(false), () => isWanted);
        round.Failed("another leader was first", now: 0);
        Assert.Equal(isFailing, round.IsFailing(mayUpload));
    }

    [Fact]
    public void Retries_back_off_to_five_minutes_and_reset_after_a_success()
    {
        var round = new ArchiveRound("test", TimeSpan.FromSeconds(1), static _ => Task.FromResult(false));
        var pauses = new List<double>();
        long now = 0;
        for (int i = 0; i < 14; i++)
        {
            pauses.Add(round.Failed("down", now).TotalSeconds);
            Assert.Equal(now + (long)(pauses[^1] * 1e6), round.DueAt);
            now = round.DueAt;
        }

        Assert.Equal([0.5, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300, 300, 300], pauses);
        round.Begin(now, CancellationToken.None);
        round.Succeeded(more: false, now);
        Assert.Equal((null, now + 1_000_000), (round.Failure, round.DueAt));
        Assert.Equal(0.5, round.Failed("down again", now).TotalSeconds);
    }

    [Fact]
    public void A_task_that_is_hurried_while_it_runs_is_due_again_when_it_ends()
    {
        var round = new ArchiveRound("test", TimeSpan.FromMinutes(10), static _ => Task.FromResult(false));
        round.Begin(now: 0, CancellationToken.None);
        round.Hurry(at: 5);
        round.Succeeded(more: false, now: 10);
        Assert.Equal(5, round.DueAt);
    }

    [Fact]
    public void Upload_starts_are_half_the_target_apart_and_move_closer_while_the_store_is_slow()
    {
        var round = new ArchiveRound("test", new TailUploadSchedule(TimeSpan.FromSeconds(1)).Next, static _ => Task.FromResult(false));
        double now = 0;
        foreach (var (took, next) in ((double, double)[])[(0, 0.5), (0.1, 0.5), (0.3, 0.4), (0.2, 0.43), (0.45, 0.45), (2, 2)])
        {
            round.Begin((long)(now * 1e6), CancellationToken.None);
            round.Succeeded(more: false, (long)((now + took) * 1e6));
            Assert.Equal(now + next, round.DueAt / 1e6, 0.0001);
            now = round.DueAt / 1e6;
        }

        // One slow upload must not raise the request rate permanently.
        for (int i = 0; i < 60; i++)
        {
            now = round.DueAt / 1e6;
            round.Begin((long)(now * 1e6), CancellationToken.None);
            round.Succeeded(more: false, (long)(now * 1e6));
        }

        Assert.Equal(now + 0.5, round.DueAt / 1e6, 0.0001);
    }

    [Fact]
    public void Writes_stop_at_the_backlog_limit_and_resume_at_three_quarters_of_it()
    {
        var directory = new ShardDirectory(1);
        var watch = new ArchiveBacklogMonitor(new ArchiveSettings { BehindBytesMax = 1000 }, directory, NoLogger.Instance);
        (long Held, bool Stopped)[] story = [(0, false), (600, false), (999, false), (1000, true), (900, true), (751, true), (750, false),
            (999, false), (1500, true), (0, false)];
        foreach (var (held, stopped) in story)
        {
            Assert.Empty(watch.Look([Status(held)]));
            Assert.Equal(stopped, directory[0].WritesStopped);
        }
    }

    [Fact]
    public void In_gap_mode_the_backlog_limit_causes_a_gap_and_writes_continue()
    {
        var directory = new ShardDirectory(1);
        var watch = new ArchiveBacklogMonitor(
            new ArchiveSettings { BehindBytesMax = 1000, WhenBehind = WhenBehind.Gap }, directory, NoLogger.Instance);
        Assert.Empty(watch.Look([Status(999)]));
        Assert.Equal([0], watch.Look([Status(1000)]));
        Assert.False(directory[0].WritesStopped);
    }

    [Fact]
    public void A_shard_is_ready_only_once_its_archive_slot_is_committed_and_slot_requests_are_retried()
    {
        var asked = new List<SlotRequest>();
        var slots = new ArchiveSlots((_, request) => asked.Add(request));
        slots.Tend(0, term: 3, now: 0);
        slots.Tend(0, term: 3, now: 10);
        var create = Assert.IsType<CreateSlot>(Assert.Single(asked));
        Assert.Equal(Lsn.First, create.Restart);
        slots.Answered(new SlotAnswer(0, SlotVerdict.OutcomeUnknown, null, null, create.Tag));
        Assert.False(slots.IsReady(0));
        slots.Tend(0, term: 3, now: 2_000_000);
        Assert.Equal(2, asked.Count);

        // An invalidated slot is dropped and re-created.
        slots.Answered(new SlotAnswer(0, SlotVerdict.Invalidated, null, null, create.Tag));
        slots.Tend(0, term: 3, now: 2_000_001);
        Assert.IsType<DropSlot>(asked[^1]);
        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, create.Tag));
        slots.Tend(0, term: 3, now: 2_000_002);
        Assert.IsType<CreateSlot>(asked[^1]);
        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, create.Tag));
        Assert.True(slots.IsReady(0));

        slots.Archived(0, new Lsn(50));
        slots.Archived(0, new Lsn(50));
        Assert.Equal(new Lsn(50), Assert.IsType<AdvanceSlot>(asked[^1]).Through);
        Assert.Equal(5, asked.Count);

        // After a gap the slot is renewed once and retains from now on.
        slots.Renew(0);
        slots.Renew(0);
        slots.Tend(0, term: 3, now: 2_000_003);
        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, Assert.IsType<DropSlot>(asked[^1]).Tag));
        slots.Tend(0, term: 3, now: 2_000_004);
        Assert.Equal(Lsn.None, Assert.IsType<CreateSlot>(asked[^1]).Restart);

        // A new term requests the slot again.
        slots.Tend(0, term: 4, now: 2_000_005);
        Assert.Equal(Lsn.First, Assert.IsType<CreateSlot>(asked[^1]).Restart);
    }

    [Theory]
    [InlineData(SlotVerdict.NoSuchSlot)]
    [InlineData(SlotVerdict.Invalidated)]
    internal void A_dropped_or_invalidated_slot_is_recreated_in_the_same_term(SlotVerdict verdict)
    {
        var asked = new List<SlotRequest>();
        var slots = new ArchiveSlots((_, request) => asked.Add(request));
        slots.Tend(0, term: 3, now: 0);
        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, asked[^1].Tag));
        slots.Archived(0, new Lsn(50));
        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, asked[^1].Tag));
        Assert.True(slots.IsReady(0));

        slots.Archived(0, new Lsn(60));
        slots.Answered(new SlotAnswer(0, verdict, null, null, asked[^1].Tag));
        slots.Tend(0, term: 3, now: 1);
        if (verdict == SlotVerdict.Invalidated)
        {
            slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, Assert.IsType<DropSlot>(asked[^1]).Tag));
            slots.Tend(0, term: 3, now: 2);
        }

        slots.Answered(new SlotAnswer(0, SlotVerdict.Done, null, null, Assert.IsType<CreateSlot>(asked[^1]).Tag));
        slots.Archived(0, new Lsn(60));
        Assert.Equal(new Lsn(60), Assert.IsType<AdvanceSlot>(asked[^1]).Through);
    }

    [Fact]
    public void A_failed_snapshot_is_retried_after_a_minute_while_other_shards_proceed()
    {
        var queue = new SnapshotQueue(TimeSpan.Zero);
        queue.Plan([Status(0), Status(0) with { Shard = 1 }], all: true, time: 0);
        Assert.Equal(0, queue.Begin(0, static _ => true));
        Assert.Null(queue.Begin(0, static _ => true));
        queue.Ended("refused", now: 0);
        Assert.Equal(1, queue.Begin(1, static _ => true));
        queue.Ended(failure: null, now: 2);
        Assert.Null(queue.Begin(59_999_999, static _ => true));
        Assert.Null(queue.Begin(60_000_000, static _ => false));
        Assert.Equal(0, queue.Begin(60_000_000, static _ => true));
        queue.Ended("refused", now: 60_000_000);
        queue.Forget(0);
        Assert.Null(queue.Begin(200_000_000, static _ => true));
    }

    [Fact]
    public void A_due_snapshot_is_taken_once_unless_a_newer_one_is_requested()
    {
        var queue = new SnapshotQueue(TimeSpan.FromHours(1));
        const long Now = 10_000_000_000;
        queue.Plan([Status(0)], all: false, Now);
        Assert.Equal(0, queue.Begin(0, static _ => true));
        queue.Plan([Status(0)], all: false, Now);
        queue.Ended(failure: null, now: 1);

        // A status that was taken before the end.
        queue.Plan([Status(0)], all: false, Now);
        Assert.Null(queue.Begin(2, static _ => true));
        queue.Plan([Status(0) with { NewestSnapshot = Now }], all: false, Now);
        Assert.Null(queue.Begin(3, static _ => true));

        // A request arrives while a snapshot is in progress.
        queue.Plan([Status(0) with { NewestSnapshot = Now }], all: true, Now);
        Assert.Equal(0, queue.Begin(4, static _ => true));
        queue.Plan([Status(0) with { NewestSnapshot = Now }], all: true, Now);
        queue.Ended(failure: null, now: 5);
        Assert.Equal(0, queue.Begin(6, static _ => true));
    }

    [Fact]
    public void A_snapshot_is_due_after_a_change_of_recipients_and_after_one_from_the_future()
    {
        var never = new SnapshotQueue(TimeSpan.Zero);
        never.Plan([Status(0) with { HasOtherRecipients = true }], all: false, time: 0);
        Assert.Equal(0, never.Begin(0, static _ => true));
        var hourly = new SnapshotQueue(TimeSpan.FromHours(1));
        hourly.Plan([Status(0) with { NewestSnapshot = 10_000_000_000 }], all: false, time: 0);
        Assert.Equal(0, hourly.Begin(0, static _ => true));
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(25, null)]
    public void A_new_leader_takes_the_ordered_snapshot_unless_the_archive_has_it(long newest, int? begun)
    {
        var queue = new SnapshotQueue(TimeSpan.Zero);
        queue.Plan([Status(0) with { NewestSnapshot = newest }], all: false, time: 30, orderedAt: 20);
        Assert.Equal(begun, queue.Begin(0, static _ => true));
    }

    private static ShardArchiveStatus Status(long held) => new()
    {
        Shard = 0, State = ShardArchiveState.Archiving, Archived = new Lsn(5), ArchivedTime = 0, Committed = new Lsn(9),
            Segments = Lsn.None, GapRecords = 4, GapBytes = held, GapAge = TimeSpan.Zero, HeldBytes = held, NewestSnapshot = 0,
    };
}
