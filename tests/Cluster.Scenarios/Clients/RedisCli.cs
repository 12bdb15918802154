namespace Cluster.Scenarios.Clients;

/// <summary>Runs redis-cli as a shell script would, with one process per command.</summary>
internal sealed class RedisCli(int port) : IClientLibrary
{
    public async Task<string[]> SetAsync(string[] keys)
    {
        var outcomes = new List<string>();
        foreach (string key in keys) outcomes.Add(await RunAsync("-c", "SET", key, key));
        return [.. outcomes];
    }

    public async Task<(long Size, string[] Keys)> ListAsync() =>
        (long.Parse(await RunAsync("DBSIZE")), (await RunAsync("--scan")).Split('\n'));

    public async Task<string> RunAsync(params string[] arguments)
    {
        using var process = new ChildProcess("redis-cli", ["-p", $"{port}", .. arguments]);
        return await process.FinishAsync();
    }

    public void Dispose()
    {
        // No process outlives its command.
    }
}
