using Cluster.Shards.Retention;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Slots;

/// <summary>The slot decisions of a leader and its manager, without files and with a test clock.</summary>
public sealed class SlotKeeperTests : ISlotEffects
{
    private const long Second = 1_000_000;

    private static readonly Member[] Members = [.. Enumerable.Range(1, 3).Select(i => new Member(new Guid(i, 0, 0, new byte[8]), i))];

    private readonly SlotKeeper _keeper = new();
    private readonly ShardDirectory _directory = new(1);
    private readonly SlotRetention _retention;
    private readonly List<SlotStatus> _ordered = [];
    private readonly SlotHistory _history = new();
    private readonly TableLog _log = new();
    private readonly List<SlotStatus> _news = [];
    private readonly SlotPolicy _policy =
        new() { Replicas = new ReplicationSlotLimits(0, 1000, 0), Others = new ReplicationSlotLimits(0, 5000, 60 * Second) };
    private Configuration _configuration = new(Lsn.None, [.. Members], []);
    private ReplicationSlotTable _table = ReplicationSlotTable.Empty;
    private bool _knowsLimits = true;
    private long _now = 10_000 * Second;

    public SlotKeeperTests()
    {
        _keeper.BeginLeading(_now);
        _directory[0].State = ShardState.Leading;
        _retention = new SlotRetention(_directory, this) { KnowsLimits = () => _knowsLimits, History = _history };
    }

    private List<SlotEventKind> Events { get; } = [];

    void ISlotEffects.Send(int shard, SlotRequest request) => _ordered.Add(((InvalidateSlot)request).Seen);

    void ISlotEffects.Alarm(int shard, SlotStatus standing) => _news.Add(standing);

    void ISlotEffects.Record(int shard, SlotEventKind kind, SlotStatus standing)
    {
        Events.Add(kind);
        _history.Add([new SlotEvent(_now, shard, standing.Slot.Name, kind, 0, 0, "")]);
    }

    void ISlotEffects.RecordDrop(SlotEvent last) => Events.Add(SlotEventKind.Dropped);

    [Fact]
    public void A_new_leader_records_only_the_events_that_the_history_has_missed()
    {
        _history.Add([new(1, 0, "known", SlotEventKind.Created, 0, 0, ""), new(1, 0, "dropped", SlotEventKind.Created, 0, 0, "")]);
        Record([SlotOperation.Create("known", ReplicationSlotKind.Consumer), SlotOperation.Create("new", ReplicationSlotKind.Consumer)]);
        for (int i = 0; i < 10; i++) Decide(after: Second);
        Assert.Equal([SlotEventKind.Created, SlotEventKind.Dropped], Events);
        Assert.Equal("new", _history.Events[^1].Slot);
    }

    [Fact]
    public void No_consumer_loses_its_slot_by_limits_that_may_be_outdated()
    {
        _knowsLimits = false;
        Record([SlotOperation.Create("changes", ReplicationSlotKind.Consumer)]);
        _log.Write(6000);
        for (int i = 0; i < 10; i++) Decide(after: Second);
        Assert.True(_table.Find("changes")!.IsValid);
        _knowsLimits = true;
        Decide(after: Second);
        Assert.False(_table.Find("changes")!.IsValid);
    }

    [Fact]
    public void Slots_of_an_idle_shard_pass_the_record_that_a_replica_waits_to_release_and_then_rest()
    {
        Decide();
        _log.Write(50);
        for (int i = 0; i < 3; i++) Idle();
        var end = _table.Floor;
        Assert.Equal(0, Idle());

        _keeper.Awaited = end;

        Assert.Equal([1, 0], [Idle(), Idle()]);
        Assert.True(_table.Floor > end);

        int Idle()
        {
            _log.Write(1, quiet: true);
            for (int member = 0; member < 3; member++) Hear(member, _log.Last.Value);
            return Decide(after: 11 * Second);
        }
    }

    [Fact]
    public void A_new_leader_gives_a_silent_holder_time_to_report()
    {
        Decide();
        _log.Write(1200);
        for (int i = 0; i < 4; i++) Decide(after: Second);
        Assert.True(Slot(2).IsValid);
        Decide(after: Second);
        Assert.False(Slot(2).IsValid);
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public void A_new_leader_keeps_a_slot_in_place_until_its_replica_reports()
    {
        Decide();
        Assert.Equal(3, _table.Slots.Length);
        _log.Write(500);
        Hear(0, 400);
        Hear(1, 300);
        Hear(2, 100);
        Decide(after: 11 * Second);
        Assert.Equal(101, _table.Floor.Value);

        // The next leader hears two of them only; the third is at 100, or further, or gone.
        _keeper.BeginLeading(_now);
        _log.Write(100);
        Hear(0, 600);
        Hear(1, 600);
        Decide(after: 11 * Second);
        Assert.Equal(101, _table.Floor.Value);
        Hear(2, 550);
        Decide(after: 11 * Second);
        Assert.Equal(551, _table.Floor.Value);
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public void Advances_are_logged_per_interval_or_segment_and_not_per_acknowledgement()
    {
        Decide();
        int records = 0;
        for (int i = 0; i < 300; i++)
        {
            _log.Write(1);
            foreach (int member in (int[])[0, 1, 2]) Hear(member, _log.Last.Value);
            records += Decide(after: Second / 10);
        }

        Assert.InRange(records, 2, 6); // 30 s and 300 records: one per 10 s, one per segment of 100 records
        Assert.True(_table.Floor.Value > _log.Last.Value - 110);
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public void An_idle_shard_stops_writing_slot_records()
    {
        Decide();
        _log.Write(5);
        for (int i = 0; i < 20; i++)
        {
            foreach (int member in (int[])[0, 1, 2]) Hear(member, _log.Last.Value);
            int records = Decide(after: 11 * Second);
            Assert.Equal(i == 0 ? 1 : 0, records);
        }
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public void A_slot_is_at_risk_before_it_is_lost_and_is_replaced_after_a_resync()
    {
        Decide();
        _log.Write(20);
        foreach (int member in (int[])[0, 1, 2]) Hear(member, _log.Last.Value);
        Decide(after: 11 * Second);
        _log.Write(1200);
        Hear(0, _log.Last.Value);
        Hear(1, _log.Last.Value);
        Decide(after: Second);
        Assert.Equal([SlotState.AtRisk], _news.Select(n => n.State));
        Assert.All(_table.Slots, slot => Assert.True(slot.IsValid));
        Decide(after: Second);
        Assert.Equal([SlotState.AtRisk, SlotState.Lost], _news.Select(n => n.State));
        var lost = Slot(2);
        Assert.Equal(SlotInvalidation.HorizonBytes, lost.Invalidation);

        // The replica still lags, so a new slot would be invalidated immediately.
        Decide(after: Second);
        Assert.False(Slot(2).IsValid);
        // The replica has resynced and pulls from there.
        Hear(2, _log.Last.Value - 10);
        Decide(after: Second);
        Assert.True(Slot(2).IsValid);
        Assert.True(Slot(2).Restart >= _log.Last - 11, $"it holds the log from {Slot(2).Restart} on");
        Assert.Equal([SlotEventKind.AtRisk, SlotEventKind.Lost, SlotEventKind.Reserved], Events);
    }

    [Fact]
    public void Replica_slots_follow_incarnation_and_membership_changes()
    {
        Decide();
        _log.Write(300);
        foreach (int member in (int[])[0, 1]) Hear(member, 300);
        var renewed = new Member(Members[2].Node, 9);
        _configuration = new Configuration(Lsn.None, [Members[0], Members[1]], [renewed]);
        Decide(after: 11 * Second);
        Assert.Equal(9, Slot(2).Incarnation);
        _configuration = new Configuration(Lsn.None, [Members[0], Members[1]], []);
        Decide(after: Second);
        Assert.Equal(2, _table.Slots.Length);
    }

    [Fact]
    public void The_idle_timeout_runs_only_while_a_leader_exists_and_the_slot_retains_records()
    {
        _configuration = new Configuration(Lsn.None, [Members[0]], []);
        Decide();
        Record([SlotOperation.Create("changes", ReplicationSlotKind.Consumer)]);
        Decide(after: 200 * Second);
        Assert.True(_table.Find("changes")!.IsValid, "it held nothing but its own record");
        _log.Write(10);
        _keeper.BeginLeading(_now += 200 * Second);
        Decide();
        Decide(after: 50 * Second);
        Assert.True(_table.Find("changes")!.IsValid);
        _keeper.Confirmed(_table.Find("changes")!, new Lsn(3), _log.Last, _now);
        Decide();
        Decide(after: 50 * Second);
        Assert.True(_table.Find("changes")!.IsValid);
        Decide(after: 20 * Second);
        Decide(after: Second);
        Assert.Equal(SlotInvalidation.IdleTimeout, _table.Find("changes")!.Invalidation);
    }

    private ReplicationSlot Slot(int member) => _table.Find(ReplicationSlotName.OfReplica(Members[member].Node))!;

    [Theory]
    [InlineData(3600)]
    [InlineData(-3600)]
    public void A_leap_of_the_time_of_day_does_not_change_when_a_slot_is_idle(int leap)
    {
        Decide();
        Record([SlotOperation.Create("changes", ReplicationSlotKind.Consumer)]);
        _log.Write(50);
        _keeper.Confirmed(_table.Find("changes")!, _log.Last - 20, _log.Last, _now + leap * Second);
        Decide();
        long spokeAt = _now;
        while (_table.Find("changes")!.IsValid && _now - spokeAt < 7200 * Second) Decide(after: Second);
        Assert.Equal(_policy.Others.IdleMicros + Second, _now - spokeAt);
    }

    private void Hear(int member, long lsn) =>
        _keeper.ReplicaAt(Members[member], new SlotProgress(new Lsn(lsn), new Lsn(lsn), new Lsn(lsn)), _now);

    private int Decide(long after = 0)
    {
        _now += after;
        var operations = new List<SlotOperation>();
        _keeper.Decide(_table, _configuration, _log, _policy, _now, operations);
        if (operations.Count > 0) Record([.. operations]);
        _directory[0].Slots = new SlotReport(Leads: true, [.. _table.Slots.Select(slot => _keeper.Measure(slot, _log, _policy, _now))]);
        _retention.Review(_policy, _now);
        foreach (var seen in _ordered)
        {
            Record([SlotOperation.Invalidate(seen.Slot, seen.Passed)]);
            _retention.Answered(new SlotAnswer(0, SlotVerdict.Done, _table.Find(seen.Slot.Name), null, seen));
        }

        _ordered.Clear();
        return Math.Sign(operations.Count);
    }

    private void Record(SlotOperation[] operations)
    {
        _log.Write(1, quiet: operations.All(o => o.Kind == SlotOperationKind.Advance));
        _table = _table.Apply(_log.Last, _now, SlotRecordCodec.Encode(operations));
    }

    /// <summary>Segments of 100 records, each record 1 byte.</summary>
    private sealed class TableLog : ISlotLog
    {
        private readonly QuietRecords _quiet = new();

        public Lsn First => Lsn.First;

        public Lsn Last { get; private set; }

        public void Write(int records, bool quiet = false)
        {
            Last += records;
            if (quiet) _quiet.Add(Last);
        }

        public long BytesFrom(Lsn lsn) => Math.Max(0, Last.Value / 100 * 100 - (lsn.Value - 1) / 100 * 100);

        public bool EndsSegmentWithin(Lsn from, Lsn to) => (from.Value - 1) / 100 < (to.Value - 1) / 100;

        public bool IsQuiet(Lsn first, Lsn last) => _quiet.AreAll(first, last);
    }
}
