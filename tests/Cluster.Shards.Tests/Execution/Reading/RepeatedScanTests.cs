using System.Text;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Values;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Reading;

/// <summary>S42.</summary>
public sealed class RepeatedScanTests() : WorkerTestKit(new ShardSettings())
{
    [Theory, InlineData(10), InlineData(10_000)]
    public void A_scan_lists_the_present_keys_and_reads_only_the_names_that_no_scan_has_seen(int count)
    {
        var (random, keys) = (new Random(count), new HashSet<string>());
        for (int round = 0; round < 6; round++)
        {
            string[] added = [.. Enumerable.Range(0, round == 0 ? 2000 : 100).Select(i => $"{round}:{i}".PadRight(random.Next(300), 'x'))];
            string[] deleted = [.. keys.Where(_ => random.Next(10) == 0)];
            foreach (string[] part in added.Chunk(100)) Run(["mset", .. part.SelectMany(key => (string[])[key, "v"])]);
            foreach (string[] part in deleted.Chunk(50)) Run(["del", .. part]);
            keys.UnionWith(added);
            keys.ExceptWith(deleted);

            Assert.Equal(added.Length, Scan(count, keys));
            Assert.Equal(0, Scan(count, keys));
        }
    }

    [Fact]
    public void A_script_lists_cold_names_on_a_worker_and_then_from_memory()
    {
        Run(["mset", .. Enumerable.Range(0, 500).SelectMany(i => (string[])[$"key:{i}", "v"])]);
        Cool();
        const string Count = "return #redis.call('keys', 'key:1*')";
        Assert.Equal((":111", 1), (Run("eval", Count, "0"), LongRuns));
        Run("del", "key:1");
        Assert.Equal((":110", 1), (Run("eval", Count, "0"), LongRuns));
    }

    /// <summary>Returns how many names were read.</summary>
    private int Scan(int count, HashSet<string> expected)
    {
        var (names, reads, position) = (new List<string>(), 0, 0u);
        do
        {
            using var page = Store.TakeScanPage(position, count, withPending: true);
            for (int i = 0; i < page.Count; i++)
            {
                Assert.Equal(ValueReadOutcome.Copied, page.ReadName(i, mayBlock: true, out var name));
                names.Add(Encoding.Latin1.GetString(name));
            }

            (reads, position) = (reads + page.NamesRead, page.Next);
        }
        while (position != 0);
        Assert.Equal(expected.Order(StringComparer.Ordinal), names.Order(StringComparer.Ordinal));
        return reads;
    }
}
