using Cluster.Scenarios.Clients;
using Cluster.Twins.Costs;
using Xunit;

namespace Cluster.Twins.Redis;

/// <summary>Random commands on one large value of each type, among other keys. Halfway, a feed is switched on.</summary>
internal static class RedisCosts
{
    private const int Commands = 160;
    private const int Elements = 400;
    private const int ElementBytes = 700;

    /// <summary>In Redis their work is constant or logarithmic in the size of the value, and they leave most of it in place.</summary>
    private static readonly string[] Bounded = """
        HSET HSETNX HGET HEXISTS HSTRLEN HMGET HDEL HLEN HINCRBY HINCRBYFLOAT HEXPIREAT HEXPIRETIME HPERSIST HGETDEL HSETEX HGETEX
        LPUSH RPUSH LPOP RPOP LLEN LINDEX LSET RPOPLPUSH LMOVE SADD SREM SMISMEMBER SCARD SISMEMBER SMOVE
        ZADD ZINCRBY ZCARD ZREM ZMSCORE ZSCORE ZRANK ZREVRANK ZCOUNT ZPOPMIN ZPOPMAX XADD XLEN XDEL XGROUP XACK XPENDING XCLAIM
        SETBIT GETBIT BITFIELD BITFIELD_RO STRLEN APPEND SETRANGE GETRANGE TYPE PERSIST EXPIRETIME EXPIREAT EXISTS
        """.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private static readonly string[] Keys = ["h0", "l0", "s0", "z0", "x0", "b0"];

    public static async Task RunAsync(Run run)
    {
        using var meter = new Meter(run);
        using RawConnection small = Clients.Connect(meter.Servers, 0, run), large = Clients.Connect(meter.Servers, 0, run);
        await using var feed = new Feed(run);
        Assert.Equal("+OK", small.Call("FLUSHALL"));
        Assert.Equal("+OK", large.Call("SELECT", "1"));
        Fill(small, Elements);
        Fill(large, Meter.Factor * Elements);
        meter.Cool();
        await meter.ProveAsync("a read of a whole list", () => Task.FromResult(large.Call("LRANGE", "l0", "0", "-1")));
        var generator = new TypeCommandGenerator(new Random(run.Seed));
        for (int sent = 0; sent < Commands; sent++)
        {
            if (sent == Commands / 2) await feed.SwitchOnAsync();
            string[] command = generator.Next();
            while (!IsBounded(command)) command = generator.Next();
            await meter.CompareAsync($"{feed}: {Clients.Show(command)}", small, large, at => Task.FromResult(at.Call(command)));
        }

        Assert.Equal("+OK", small.Call("FLUSHALL"));
    }

    /// <summary>A count, a trim or a time in the past would remove much of the value.</summary>
    private static bool IsBounded(string[] command) => Bounded.Contains(command[0]) && command.Any(Keys.Contains)
        && command is not (["EXPIREAT", _, "1", ..] or ["LPOP" or "RPOP" or "ZPOPMIN" or "ZPOPMAX", _, _, ..])
        && !command.Intersect(["MAXLEN", "MINID"]).Any();

    private static void Fill(RawConnection connection, int count)
    {
        foreach (int[] numbers in Enumerable.Range(1, count).Chunk(200))
        {
            string[] texts = [.. numbers.Select(number => $"{number}".PadRight(ElementBytes, '.'))];
            string[][] pipeline =
            [
                ["HSET", "h0", .. numbers.SelectMany((number, i) => new[] { $"f{number}", texts[i] })],
                ["ZADD", "z0", .. numbers.SelectMany((number, i) => new[] { $"{number / 50}", texts[i] })],
                ["MSET", .. numbers.SelectMany(number => new[] { $"other{number}", "" })],
                ["RPUSH", "l0", .. texts], ["SADD", "s0", .. texts], ["APPEND", "b0", string.Concat(texts)],
                .. numbers.Select((number, i) => new[] { "XADD", "x0", $"0-{number}", "f", texts[i] }),
            ];
            connection.Send(pipeline);
            Assert.All(pipeline, _ => Assert.NotEqual('-', connection.Receive()[0]));
        }
    }
}
