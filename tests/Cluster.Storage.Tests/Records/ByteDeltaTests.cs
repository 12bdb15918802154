using System.Text;
using Xunit;

namespace Cluster.Storage.Tests.Records;

public class ByteDeltaTests
{
    [Fact]
    public void Random_insertions_and_removals_come_back_whole_and_cost_their_own_size()
    {
        var random = new Random(1);
        for (int round = 0; round < 300; round++)
        {
            var before = new byte[random.Next(8_000, 20_000)];
            random.NextBytes(before);
            List<byte> after = [.. before];
            int changes = random.Next(6);
            for (int change = 0; change < changes; change++)
            {
                int at = random.Next(after.Count - 100);
                after.RemoveRange(at, random.Next(100));
                after.InsertRange(at, random.GetItems<byte>([1, 2, 3], random.Next(100)));
            }

            byte[] delta = ByteDelta.Between(before, [.. after])!;
            Assert.Equal(after.ToArray(), ByteDelta.Apply(before, delta));
            Assert.InRange(delta.Length, 1, 100 + (changes * 400));
        }
    }

    [Theory, InlineData(0), InlineData(500), InlineData(1000)]
    public void One_more_of_a_thousand_similar_lines_costs_about_one_line(int place)
    {
        static byte[] Text(IEnumerable<int> users) => Encoding.UTF8.GetBytes(string.Concat(
            users.Select(user => $"user t{user} on sanitize-payload ~t{user}:* resetchannels +@all -@admin -@dangerous -flushall\n")));
        var all = Enumerable.Range(0, 1001);
        Assert.InRange(ByteDelta.Between(Text(all.Except([place])), Text(all))!.Length, 1, 200);
    }

    [Fact]
    public void Unrelated_bytes_have_no_delta() => Assert.Null(ByteDelta.Between(new byte[5000], [.. Enumerable.Repeat((byte)1, 5000)]));

    [Fact]
    public void A_delta_that_is_cut_or_damaged_or_meets_other_bytes_gives_nothing_wrong()
    {
        byte[] before = new Random(2).GetItems<byte>([1, 2, 3, 4], 500), after = [.. before[..200], 9, 9, .. before[230..]];
        byte[] delta = ByteDelta.Between(before, after)!;
        Assert.Null(ByteDelta.Apply(after, delta));
        for (int at = 0; at < delta.Length; at++)
        {
            Assert.Null(ByteDelta.Apply(before, delta.AsSpan(0, at)));
            byte[] damaged = [.. delta];
            damaged[at] ^= 0x81;
            Assert.Equal(after, ByteDelta.Apply(before, damaged) ?? after);
        }
    }
}
