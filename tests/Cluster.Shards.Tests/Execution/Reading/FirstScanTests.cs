using System.Text;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Values;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Shards.Tests.Execution.Reading;

/// <summary>Scans of keys whose names are only on disk. The keys have values of 100 bytes.</summary>
[Trait("Tier", "2")]
public sealed class FirstScanTests(ITestOutputHelper output) : WorkerTestKit(new ShardSettings())
{
    private const int Keys = 20_000;

    private int _reads;

    [Theory, InlineData(10), InlineData(1000), InlineData(10_000)]
    public void A_first_scan_lists_every_key_with_a_read_for_ten_keys_at_most(int count)
    {
        Fill();
        var (names, position) = (new List<string>(), 0u);
        do position = ReadPage(position, count, names);
        while (position != 0);

        Assert.Equal(Enumerable.Range(0, Keys).Select(NameOf).Append("filler").Order(), names.Order());
        AssertFewReads();
    }

    [Fact]
    public void A_first_KEYS_in_a_script_takes_a_read_for_ten_keys_at_most()
    {
        Fill();

        Assert.Equal($":{Keys}", Run("eval", "return #redis.call('keys', '*y:*')", "0"));
        AssertFewReads();
    }

    [Fact]
    public void Scripts_that_scan_one_step_each_take_a_read_for_ten_keys_at_most()
    {
        Fill();
        const string Step = "local r = redis.call('scan', ARGV[1], 'match', '*y:*', 'count', 100) return #r[2] .. ' ' .. r[1]";
        var (cursor, found) = ("0", 0);
        do
        {
            string[] reply = Run("eval", Step, "0", cursor).Split(' ');
            (found, cursor) = (found + int.Parse(reply[^2]), reply[^1]);
        }
        while (cursor != "0");

        Assert.Equal(Keys, found);
        AssertFewReads();
    }

    [Fact]
    public void One_step_of_a_scan_reads_only_a_small_part_of_the_names()
    {
        Fill();
        using var page = Store.TakeScanPage(0, count: 10, withPending: true);
        for (int i = 0; i < page.Count; i++) page.ReadName(i, mayBlock: true, out _);

        Assert.InRange(page.NamesRead, page.Count, 33 * page.Count);
    }

    [Fact]
    public void Keys_that_change_during_a_first_scan_are_listed_as_they_are_at_each_step()
    {
        Fill();
        var (names, position) = (new List<string>(), 0u);
        while (names.Count < Keys / 10) position = ReadPage(position, 100, names);
        string[] deleted = [.. Enumerable.Range(0, 1000).Select(NameOf).Except(names)];
        foreach (string[] part in deleted.Chunk(100)) Run(["del", .. part]);
        Run(["mset", .. Enumerable.Range(1000, 1000).SelectMany(i => (string[])[NameOf(i), "new"])]);
        while (position != 0) position = ReadPage(position, 100, names);

        Assert.Equal(Enumerable.Range(0, Keys).Select(NameOf).Append("filler").Except(deleted).Order(), names.Order());
    }

    private static string NameOf(int number) => $"key:{number}";

    private void Fill()
    {
        string value = new('v', 100);
        foreach (int[] part in Enumerable.Range(0, Keys).Chunk(500)) Run(["mset", .. part.SelectMany(i => (string[])[NameOf(i), value])]);
        Cool();
        Node.Files.Fault = operation =>
        {
            _reads += operation.Name == "read" ? 1 : 0;
            return null;
        };
    }

    private uint ReadPage(uint position, int count, List<string> names)
    {
        using var page = Store.TakeScanPage(position, count, withPending: true);
        for (int i = 0; i < page.Count; i++)
        {
            Assert.Equal(ValueReadOutcome.Copied, page.ReadName(i, mayBlock: true, out var name));
            names.Add(Encoding.Latin1.GetString(name));
        }

        return page.Next;
    }

    private void AssertFewReads()
    {
        output.WriteLine($"{(double)_reads / Keys} reads for each key");
        Assert.InRange(_reads, 1, Keys / 10);
    }
}
