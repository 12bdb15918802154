using StackExchange.Redis;

namespace Cluster.Scenarios.Clients;

internal sealed class StackExchangeClient(string configuration) : IClientLibrary
{
    private readonly ConnectionMultiplexer _redis = ConnectionMultiplexer.Connect(configuration);

    public Task<string[]> SetAsync(string[] keys) => Task.WhenAll(keys.Select(SetAsync));

    public async Task<(long Size, string[] Keys)> ListAsync()
    {
        long size = 0;
        var keys = new List<string>();
        foreach (var server in _redis.GetServers().Where(server => server is { IsConnected: true, IsReplica: false }))
        {
            size += await server.DatabaseSizeAsync();
            await foreach (var key in server.KeysAsync()) keys.Add(key.ToString());
        }

        return (size, [.. keys]);
    }

    public void Dispose() => _redis.Dispose();

    private async Task<string> SetAsync(string key)
    {
        try
        {
            return await _redis.GetDatabase().StringSetAsync(key, key) ? "OK" : "not set";
        }
        // Commands that wait for a master fail with ObjectDisposedException when Sentinel names another.
        catch (Exception failure) when (failure is RedisException or RedisTimeoutException or ObjectDisposedException)
        {
            return failure is RedisServerException ? failure.Message : failure.GetType().Name;
        }
    }
}
