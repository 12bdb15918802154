using Cluster.Actors.Shards;
using Xunit;

namespace Cluster.Node.Tests.Resp;

/// <summary>A pipeline that meets the seal of a join: shard 2 takes the place of shards 0 and 1. Key b is in shard 0, and a in 1.</summary>
public sealed class SealedShardsTests : IAsyncLifetime
{
    private readonly FakeShards _shards = new(ShardMap.Initial(2).WithMoveTo([KeyRange.All]));
    private RespClient _client = null!;

    public Task InitializeAsync() => Task.FromResult(_client = new RespClient(_shards));

    public async Task DisposeAsync() => await _client.DisposeAsync();

    [Theory, InlineData("FLUSHALL"), InlineData("FLUSHDB")]
    public async Task A_flush_that_both_parents_defer_runs_once_and_before_the_later_writes(string flush)
    {
        await MeetSealAsync($"SET c 0\r\n{flush}\r\nSET a 1\r\nSET b 2\r\n", 0, 1);
        for (int i = 0; i < 4; i++) Assert.Equal("+OK", await _client.ReplyAsync());
        Assert.Equal(4, _shards.Batches.Sum(batch => batch.Commands));
        Assert.Equal("*3|$1|1|$1|2|$-1", await _client.CallAsync("MGET", "a", "b", "c"));
    }

    [Fact]
    public async Task A_flush_that_one_parent_has_applied_is_not_repeated_and_has_an_unknown_outcome()
    {
        await MeetSealAsync("FLUSHALL\r\n", 1);
        Assert.StartsWith("-UNKNOWN", await _client.ReplyAsync());
        Assert.DoesNotContain(_shards.Batches, batch => batch.Shard == 2);
    }

    [Theory, InlineData(1), InlineData(0, 1)]
    public async Task DBSIZE_counts_the_keys_of_the_child_once(params int[] sealedShards)
    {
        Assert.Equal("+OK", await _client.CallAsync("SET", "b", "old"));
        _shards.Put(2, "a", "b", "c");
        await MeetSealAsync("DBSIZE\r\n", sealedShards);
        Assert.Equal(":3", await _client.ReplyAsync());
    }

    [Fact]
    public async Task Rerouted_reads_go_in_small_batches()
    {
        await MeetSealAsync(string.Concat(Enumerable.Repeat("GET a\r\n", 40)), 1);
        for (int i = 0; i < 40; i++) Assert.Equal("$-1", await _client.ReplyAsync());
        Assert.All(_shards.Batches, batch => Assert.InRange(batch.Commands, 1, 4));
    }

    [Fact]
    public async Task KEYS_lists_the_child_before_a_later_write_of_its_pipeline_runs()
    {
        _shards.Put(2, "b");
        await MeetSealAsync("KEYS *\r\nSET a 1\r\n", 0);
        Assert.Equal("*1|$1|b", await _client.ReplyAsync());
        Assert.Equal("+OK", await _client.ReplyAsync());
    }

    [Fact]
    public async Task An_exception_while_rerouting_is_reported_and_the_command_gets_an_error()
    {
        List<Exception> faults = [];
        _shards.Router.Faulted = faults.Add;
        _shards.ErrorOf = _ => throw new InvalidOperationException("planted");
        await MeetSealAsync("SET a 1\r\n", 1);
        Assert.StartsWith("-UNKNOWN", await _client.ReplyAsync());
        Assert.Equal("planted", Assert.Single(faults).Message);
    }

    private async Task MeetSealAsync(string pipeline, params int[] sealedShards)
    {
        foreach (int shard in sealedShards) _shards.Hold(shard);
        await _client.SendAsync(pipeline);
        foreach (int _ in sealedShards) Assert.True(await _shards.ArrivedAsync());
        foreach (int shard in sealedShards) _shards.Seal(shard);
    }
}
