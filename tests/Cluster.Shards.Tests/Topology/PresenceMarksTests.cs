using Cluster.Actors.Topology;
using Cluster.Shards.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

public sealed class PresenceMarksTests
{
    private static readonly NodeEntry[] Nodes =
        [.. Enumerable.Range(1, 2).Select(i => new NodeEntry(new Guid($"{i:x32}"), $"n{i}", $"akka.tcp://c@h:{i}", "", "", ""))];

    private readonly PresenceMarks _marks = new();
    private TopologyContent _content = TopologyContent.Initial(new Guid($"{9:x32}"), 1, 2, Nodes, level: 7);
    private long _now;

    [Fact]
    public void A_restart_takes_an_epoch_for_each_step_and_late_news_of_the_old_process_take_none()
    {
        Assert.Equal(NodePresence.Leaving, After(MemberChange.Leaving, isHeard: true));
        Assert.Equal(NodePresence.Removed, After(MemberChange.Removed, isHeard: true));
        Assert.Equal(NodePresence.Up, After(MemberChange.Up, isHeard: true, uid: 2));
        for (int i = 0; i < 10; i++) After(MemberChange.Removed, isHeard: false);
        Assert.Equal(4, _content.Epoch);
    }

    [Fact]
    public void A_node_that_only_others_cannot_reach_is_not_marked() =>
        Assert.Equal(NodePresence.Up, After(MemberChange.Unreachable, isHeard: true));

    [Fact]
    public void A_node_that_flaps_for_ten_minutes_takes_few_epochs_and_its_end_is_still_marked()
    {
        for (int i = 0; i < 600; i++)
        {
            After(MemberChange.Unreachable, isHeard: false);
            Assert.Equal(NodePresence.Up, After(MemberChange.Reachable, isHeard: true));
        }

        Assert.InRange(_content.Epoch, 10, 50);
        After(MemberChange.Unreachable, isHeard: false);
        _now += 32_000_000;
        Assert.Equal(NodePresence.Unreachable, After(MemberChange.Unreachable, isHeard: false));
    }

    [Fact]
    public void Marks_and_slot_limits_take_format_5_and_read_back()
    {
        Assert.Equal(4, _content.Encode()[0]);
        After(MemberChange.Leaving, isHeard: true);
        var limits = new SlotDefaults(new SetSlotLimits(1, 2, 3), SlotLimitsOrigin.Command);
        byte[] golden = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "topology-v5.bin"));
        Assert.Equal(golden, _content.WithSlotDefaults(limits)!.Encode());
        var read = TopologyContent.Decode(golden);
        Assert.Equal((limits, NodePresence.Leaving), (read.SlotDefaults, read.MarkOf(Nodes[1].Id).Presence));
    }

    private NodePresence After(MemberChange change, bool isHeard, long uid = 1)
    {
        _marks.Note(Nodes[1].Remote, uid, change);
        _content = _marks.Apply(_content, _ => isHeard, _now += 500_000);
        return _content.MarkOf(Nodes[1].Id).Presence;
    }
}
