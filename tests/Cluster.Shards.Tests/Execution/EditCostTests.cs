using Cluster.Shards.Tests.Support;
using Cluster.Storage.Slots;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Shards.Tests.Execution;

[Trait("Tier", "4")]
public sealed class EditCostTests(ITestOutputHelper output) : WorkerTestKit(new ShardSettings())
{
    /// <summary>A page of a string, and a note.</summary>
    private const int ExtraBytes = 2500;

    [Fact]
    public void With_a_slot_of_edits_a_write_of_a_large_value_has_the_same_reply_and_logs_about_the_size_of_its_change()
    {
        var without = Measure("{one}");
        Store.AppendSlots(Core.Term, Store.Stamp(Node.Services.Hybrid), [SlotOperation.Create("feed", ReplicationSlotKind.Edits)]);
        Commit();

        var with = Measure("{two}");

        foreach (var (i, command) in LargeValues.Writes.Index()) output.WriteLine($"{command}: {without[i].Bytes}, {with[i].Bytes} bytes");
        Assert.All(LargeValues.Writes.Index(), write =>
        {
            var (before, after) = (without[write.Index], with[write.Index]);
            Assert.Equal(before.Reply.Replace("{one}", "{two}"), after.Reply);
            Assert.InRange(after.Bytes, 1, (3 * before.Bytes) + ExtraBytes);
        });
    }

    private List<(string Reply, long Bytes)> Measure(string tag)
    {
        foreach (string command in LargeValues.Filling) Run(WordsOf(command));
        List<(string, long)> measured = [];
        foreach (string command in LargeValues.Writes)
        {
            long before = Store.Log.AppendedBytes;
            string reply = Run(WordsOf(command));
            measured.Add((reply, Store.Log.AppendedBytes - before));
        }

        return measured;

        string[] WordsOf(string command) =>
            [.. command.Replace("@", tag).Split(' ').Select((word, i) => i == 0 ? word.ToLowerInvariant() : word.Replace('\t', ' '))];
    }
}
