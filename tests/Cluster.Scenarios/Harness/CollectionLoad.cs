using System.Collections.Concurrent;
using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>One client for each kind of write adds ever new elements to its own key. None is sent twice.</summary>
internal sealed class CollectionLoad : ClientLoad
{
    private readonly Kind[] _kinds =
    [
        new("RPUSH list @", "LRANGE list 0 -1"),
        new("HSET hash @ @", "HVALS hash"),
        new("SADD set @", "SMEMBERS set"),
        new("ZADD sorted 1 @", "ZRANGE sorted 0 -1"),
        new("XADD stream * field @", "XRANGE stream - +"),
        new("EVAL return(redis.call('lpush',KEYS[1],ARGV[1])) 1 scripted @", "LRANGE scripted 0 -1"),
    ];

    public CollectionLoad(IEnumerable<int> ports, TimeSpan? pace = null) : base(ports, pace ?? TimeSpan.FromMilliseconds(20)) =>
        Begin(_kinds.Length);

    /// <summary>The acknowledged writes of each kind.</summary>
    public int[] Counts => [.. _kinds.Select(kind => kind.Acknowledged.Count)];

    public Task StopAsync() => EndAsync();

    /// <summary>Each acknowledged element is there once. Any other one has had an unknown outcome.</summary>
    public async Task VerifyAsync(RespClient client)
    {
        foreach (var kind in _kinds)
        {
            var reply = await client.AnswerAsync(kind.Read.Split(' '));
            string[] stored = [.. reply.Items!.Select(item => item.Items is [_, { Items: [_, var value] }] ? value.Text : item.Text)];
            Assert.Distinct(stored);
            Assert.Equal(kind.Acknowledged.Order(), stored.Except(kind.InDoubt).Order());
        }
    }

    protected override async Task RoundAsync(int connection, RespClient client)
    {
        var kind = _kinds[connection];
        string element = $"{++kind.Sent:D40}";
        kind.InDoubt.Add(element);
        var reply = await client.CallAsync(kind.Write.Replace("@", element, StringComparison.Ordinal).Split(' '));
        if (reply.IsUnknownOutcome) return;
        kind.InDoubt.Remove(element);
        if (reply.IsDefiniteRefusal) return;
        Assert.True(reply.Kind != ReplyKind.Error, $"{kind.Write}: {reply}");
        kind.Acknowledged.Enqueue(element);
        NoteAcknowledged();
    }

    private sealed record Kind(string Write, string Read)
    {
        public int Sent { get; set; }

        public ConcurrentQueue<string> Acknowledged { get; } = [];

        public HashSet<string> InDoubt { get; } = [];
    }
}
