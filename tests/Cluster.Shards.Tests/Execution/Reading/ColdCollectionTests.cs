using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Reading;

/// <summary>C37.</summary>
public sealed class ColdCollectionTests() : WorkerTestKit(new ShardSettings())
{
    [Theory]
    [InlineData("rpush", 300, "lrange k 0 99"), InlineData("rpush", 6000, "lrange k 3000 3099"), InlineData("lpush", 300, "lrange k 0 99")]
    [InlineData("zadd", 300, "zrange k 0 99"), InlineData("zadd", 3000, "zrevrange k 1000 1099")]
    [InlineData("hset", 100, "hgetall k"), InlineData("hset", 3000, "hscan k 0 count 100"), InlineData("sadd", 200, "smembers k")]
    public void A_hundred_cold_elements_take_a_few_fetches_and_no_worker(string add, int size, string read)
    {
        for (int first = 0; first < size; first += 50)
            Run([add, "k", .. Enumerable.Range(first, 50).SelectMany(number => Element(add, number))]);
        Cool();
        var (fetches, runs) = (Fetches, LongRuns);

        Assert.InRange(Run(read.Split(' ')).Length, 10_000, 100_000);

        Assert.InRange(Fetches - fetches, 2, 9);
        Assert.Equal(runs, LongRuns);
    }

    private static string[] Element(string add, int number) => add switch
    {
        "zadd" => [$"{number}", $"{number:D100}"],
        "hset" => [$"{number}", $"{number:D300}"],
        "sadd" => [$"m{number:D100}"],
        _ => [$"{number:D300}"],
    };
}
