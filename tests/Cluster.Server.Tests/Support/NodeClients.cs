using Cluster.Platform.Memory;
using Xunit;

namespace Cluster.Server.Tests.Support;

/// <summary>For tests with several clients of one node, which has one real shard.</summary>
public abstract class NodeClients : IAsyncLifetime
{
    private readonly List<RespClient> _clients = [];

    private protected NodeClients(MemoryBudget? memory = null) => Shards = new(1, memory: memory);

    private protected LiveShards Shards { get; }

    /// <summary>The first client.</summary>
    private protected RespClient Main => _clients[0];

    public Task InitializeAsync()
    {
        _clients.Add(Shards.Connect());
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) await client.DisposeAsync();
        await Shards.DisposeAsync();
    }

    /// <summary>Another client, which has sent these commands and read one reply to each.</summary>
    private protected async Task<RespClient> ConnectAsync(params string[] commands)
    {
        var client = new RespClient(Main.Services);
        _clients.Add(client);
        await RunAsync(client, commands);
        return client;
    }

    /// <summary>Sends the commands as one pipeline. Returns the next replies, one for each, as <see cref="WordsAsync"/> does.</summary>
    private protected static async Task<string[]> RunAsync(RespClient client, params string[] commands)
    {
        await client.SendAsync(string.Concat(commands.Select(command => command + "\r\n")));
        return await WordsAsync(client, commands.Length);
    }

    /// <summary>The next replies without the lengths of their strings and arrays.</summary>
    private protected static async Task<string[]> WordsAsync(RespClient client, int count = 1)
    {
        string[] replies = new string[count];
        for (int i = 0; i < count; i++)
        {
            var lines = (await client.ReplyAsync()).Split('|');
            replies[i] = string.Join(' ', lines.Where(line => line is not ['$' or '*' or '>' or '~' or '%', >= '0' and <= '9', ..]));
        }

        return replies;
    }
}
