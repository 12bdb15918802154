using StackExchange.Redis;

namespace Cluster.Bench.Clients;

internal sealed class RedisWriter(string name, IDatabase db) : Writer(name)
{
    private readonly RedisKey _key = name;

    public static async Task<Writer> OpenAsync(string name, string connection) =>
        new RedisWriter(name, (await ConnectionMultiplexer.ConnectAsync(connection)).GetDatabase());

    protected override Task AddAsync(int number) => db.ListRightPushAsync(_key, number);

    protected override async Task<IEnumerable<int>> ReadAsync() => (await db.ListRangeAsync(_key)).Select(item => (int)item);
}
