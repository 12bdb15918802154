using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using StackExchange.Redis;

namespace Cluster.Bench.Compare.Load;

/// <summary>Work that an application's own library sends, in place of the load generator.</summary>
internal static class Libraries
{
    public const string NodeProgram = "node";

    private const int CacheKeys = 1000;

    public static readonly Work CacheGet = new("IDistributedCache, 4 clients", "", Expected.Value)
    {
        Clients = 4, Keys = CacheKeys, ValueBytes = 1000, Library = GetFromCache,
    };

    public static readonly Work Jobs = new("BullMQ, 16 jobs at once", "", Expected.Integer) { Clients = 16, Library = RunJobs };

    /// <summary>Node.js finds BullMQ through NODE_PATH.</summary>
    public static bool HasBullMq =>
        (Environment.GetEnvironmentVariable("NODE_PATH") ?? "").Split(':').Any(folder => Directory.Exists(Path.Combine(folder, "bullmq")));

    /// <summary>A fill sets every entry. They expire at a fixed time, so a read writes nothing.</summary>
    private static Sample GetFromCache(Target target, Work work, TimeSpan duration)
    {
        try
        {
            var options = new ConfigurationOptions { EndPoints = { target.Addresses[0] }, Ssl = target.Tls is not null };
            if (target.Tls is { } tls) options.SslClientAuthenticationOptions = _ => tls;
            using var cache = new RedisCache(new RedisCacheOptions { ConfigurationOptions = options });
            string[] keys = [.. Enumerable.Range(0, work.Keys).Select(key => $"{Work.KeyPrefix}cache:{key}")];
            if (work.IsFill) return Fill(cache, keys, work);
            cache.Get(keys[0]);
            return Sample.Join(Task.WhenAll(Enumerable.Range(0, work.Clients).Select(_ => ReadAsync(cache, keys, work, duration)))
                .GetAwaiter().GetResult());
        }
        catch (Exception error) when (error is RedisException or TimeoutException)
        {
            throw new IOException(error.Message, error);
        }
    }

    private static Sample Fill(RedisCache cache, string[] keys, Work work)
    {
        var clock = Stopwatch.StartNew();
        foreach (var (number, key) in keys.Index())
        {
            byte[] value = new byte[work.ValueBytes];
            Work.WriteNumber(value, number);
            cache.Set(key, value, new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromDays(1) });
        }

        return new Sample(keys.Length, 0, clock.Elapsed, new Histogram());
    }

    private static async Task<Sample> ReadAsync(RedisCache cache, string[] keys, Work work, TimeSpan duration)
    {
        var (clock, waits) = (Stopwatch.StartNew(), new Histogram());
        long succeeded = 0, failed = 0;
        for (var began = clock.Elapsed; began < duration; began = clock.Elapsed)
        {
            int number = Random.Shared.Next(keys.Length);
            if (work.IsValueOf(number, await cache.GetAsync(keys[number]))) succeeded++;
            else failed++;
            waits.Add(clock.Elapsed - began);
        }

        return new Sample(succeeded, failed, clock.Elapsed, waits) { FirstError = failed > 0 ? "an entry is missing or wrong" : null };
    }

    private static Sample RunJobs(Target target, Work work, TimeSpan duration)
    {
        var address = target.Addresses[0];
        string[] arguments =
        [
            Path.Combine(AppContext.BaseDirectory, "Load", "bullmq.js"), address.Host, $"{address.Port}",
            duration.TotalSeconds.ToString(CultureInfo.InvariantCulture), $"{work.Clients}", target.Authority ?? "", .. target.Wait,
        ];
        using var node = Process.Start(
            new ProcessStartInfo(NodeProgram, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var errors = node.StandardError.ReadToEndAsync();
        string output = node.StandardOutput.ReadToEnd();
        node.WaitForExit();
        if (node.ExitCode != 0) throw new IOException($"BullMQ: {errors.GetAwaiter().GetResult().Trim()}");
        double[] milliseconds = JsonSerializer.Deserialize<double[]>(output)!;
        var waits = new Histogram();
        foreach (double wait in milliseconds) waits.Add(TimeSpan.FromMilliseconds(wait));
        return new Sample(milliseconds.Length, 0, duration, waits);
    }
}
