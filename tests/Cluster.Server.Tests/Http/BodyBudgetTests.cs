using System.Text;
using Cluster.Platform.Memory;
using Cluster.Server.Http;
using Cluster.Shards.PageLogs;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Cluster.Server.Tests.Http;

public class BodyBudgetTests
{
    private readonly MemoryBudget _budget = new(new MemoryPlan(256 << 20, 192 << 20));

    [Fact]
    public async Task A_body_counts_as_what_it_expands_to()
    {
        var refusal = await Assert.ThrowsAsync<BadHttpRequestException>(() => ReadAsync("[1,2],", 800_000));
        Assert.Equal((413, 0), (refusal.StatusCode, _budget.LeasedBytes));
        Assert.Equal(4_800_000, (await ReadAsync("a text", 800_000)).Length);
    }

    [Fact]
    public async Task While_the_memory_is_taken_only_small_requests_are_read()
    {
        using var others = new MemoryLease(_budget);
        Assert.True(others.TryGrowTo(_budget.LeasedBytesMax));
        await Assert.ThrowsAsync<PageLogException>(() => ReadAsync("{}", 100_000));
        Assert.Equal(2, (await ReadAsync("{}", 1)).Length);
    }

    private Task<ReadOnlyMemory<byte>> ReadAsync(string text, int times)
    {
        var body = new MemoryStream(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(text, times))));
        return new BodyBudget(_budget).ReadAsync(new DefaultHttpContext { Request = { Body = body } });
    }
}
