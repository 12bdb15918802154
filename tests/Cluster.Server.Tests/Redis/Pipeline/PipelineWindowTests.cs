using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Pipeline;

public class PipelineWindowTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Loaders share a shard that serves one round after the other. Half-way it becomes four times slower.</summary>
    [Theory]
    [InlineData(1, 50)]
    [InlineData(1, 5_000)]
    [InlineData(50, 2_000)]
    public void No_round_waits_until_its_timeout(int loaders, long bytesPerMilli)
    {
        var queue = new Queue<(PipelineWindow Window, long Cost, long InFlight, long At)>();
        long now = 0;
        void Fill(PipelineWindow window)
        {
            long cost = Math.Min(window.Bytes, 1 << 20);
            while (window.HasRoom) queue.Enqueue((window, cost, window.Submit(cost), now));
        }

        for (int i = 0; i < loaders; i++) Fill(new PipelineWindow(Timeout));
        while (now < 120_000)
        {
            var round = queue.Dequeue();
            now += round.Cost * (now < 60_000 ? 1 : 4) / bytesPerMilli;
            Assert.InRange(now - round.At, 0, Timeout.TotalMilliseconds);
            round.Window.Complete(round.Cost, round.InFlight, now - round.At);
            Fill(round.Window);
        }
    }

    [Fact]
    public void The_window_recovers_after_a_pause_but_does_not_grow_unused()
    {
        var window = new PipelineWindow(Timeout);
        window.Complete(100, window.Submit(100), millis: 2000);
        for (int i = 0; i < 1000; i++) window.Complete(100, window.Submit(100), millis: 1);
        Assert.Equal(PipelineWindow.BytesMin, window.Bytes);
        for (int i = 0; i < 10; i++) window.Complete(window.Bytes, window.Submit(window.Bytes), millis: 1);
        Assert.Equal(PipelineWindow.BytesMin << 10, window.Bytes);
    }

    [Fact]
    public async Task A_stopping_node_answers_one_window_of_a_bulk_load_and_drops_the_backlog()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        await client.SendAsync(string.Concat(Enumerable.Repeat(RespClient.Encode("SET", "k", new string('v', 959)), 900)));
        Assert.True(await shards.ArrivedAsync());
        Assert.Equal(PipelineWindow.BytesAtStart / 1024, shards.Held(0).Count);
        client.Stop();
        shards.AnswerOldest(0);
        await client.Ended;
        for (int i = 0; i < PipelineWindow.BytesAtStart / 1024; i++) Assert.Equal("+OK", await client.ReplyAsync());
        await Assert.ThrowsAsync<EndOfStreamException>(client.ReplyAsync);
    }
}
