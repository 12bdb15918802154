using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;

namespace Cluster.Applications;

internal sealed class DistributedCacheApplication(string writer, string reader) : IApplication
{
    private static readonly DistributedCacheEntryOptions Sliding = new() { SlidingExpiration = TimeSpan.FromHours(1) };

    private readonly RedisCache _writer = Connect(writer);
    private readonly RedisCache _reader = Connect(reader);

    public Task PutAsync(int item) => _writer.SetStringAsync($"{item}", Report.ValueOf(item), Sliding);

    public Task<string?> GetAsync(int item) => _reader.GetStringAsync($"{item}");

    public async Task TourAsync(int tour)
    {
        string key = $"tour:{tour}", page = new('x', 200_000);
        await _writer.SetStringAsync(key, "draft", new DistributedCacheEntryOptions().SetAbsoluteExpiration(TimeSpan.FromHours(1)));
        Report.Expect("a new entry", "draft", await _reader.GetStringAsync(key));
        await _writer.SetStringAsync(key, page, Sliding);
        await _reader.RefreshAsync(key);
        Report.Expect("a large entry is intact", true, page == await _reader.GetStringAsync(key));
        await _writer.RemoveAsync(key);
        Report.Expect("a removed entry", null, await _reader.GetStringAsync(key));
    }

    private static RedisCache Connect(string address) => new(new RedisCacheOptions { Configuration = address, InstanceName = "cache:" });
}
