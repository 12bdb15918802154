using System.Diagnostics;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public sealed class WriteTraceTests : IDisposable
{
    private readonly CommandBatch _batch = CommandBatch.Rent();
    private readonly TaskCompletionSource<Activity> _root = new();
    private readonly ActivityListener _listener;

    /// <summary>It declines the writes of tests that run beside it.</summary>
    public WriteTraceTests()
    {
        _batch.Add(CommandKind.Set, "key"u8, "value"u8);
        ActivitySource.AddActivityListener(_listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == WriteTrace.SourceName,
            Sample = (ref span) =>
                span.Tags!.Any(tag => tag.Value is "SAMPLED") ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = _root.SetResult,
        });
    }

    [Fact]
    public void The_context_survives_the_wire()
    {
        _batch.Trace = Begin();
        var copy = CommandBatch.Rent();
        copy.Codec.ReadCommands(Encode());
        byte[] sent = new byte[WriteTrace.ContextBytes], received = new byte[WriteTrace.ContextBytes];
        _batch.Trace.WriteContext(sent);
        copy.Trace!.WriteContext(received);
        Assert.Equal(sent, received);
        Assert.Equal("value"u8, copy.Value(0));
        Assert.Throws<CommandFormatException>(() => CommandBatch.Rent().Codec.ReadCommands(Encode().AsSpan(0, 20)));
    }

    [Fact]
    public async Task A_failure_shows_only_its_code_and_the_callers_activity_is_left_alone()
    {
        using var ambient = new Activity("application").Start();
        _batch.Replies.SetError(0, "TRYAGAIN some text"u8);
        Begin().End(_batch);
        Assert.Same(ambient, Activity.Current);

        var root = await _root.Task;
        Assert.Equal((ActivityStatusCode.Error, "TRYAGAIN", null), (root.Status, $"{root.GetTagItem("error.type")}", root.ParentId));
    }

    [Fact]
    public void A_write_that_the_listener_declines_has_no_trace() => Assert.Null(WriteTrace.Begin("SET", 0, 1, Guid.Empty));

    [Fact]
    public void A_write_that_is_not_sampled_allocates_nothing_while_a_listener_waits()
    {
        var services = new RespServices(Guid.Empty, "a", new FixedTopology(), new RespOptions { TraceOneIn = int.MaxValue });
        var round = new ReplyRound(lane: null!);
        round.Batch(round.NewBatch(0, readOnly: false, default)).Add(CommandKind.Set, "key"u8, "value"u8);
        round.Statistics.SampleWrites(services);
        long before = GC.GetAllocatedBytesForCurrentThread();
        round.Statistics.SampleWrites(services);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    public void Dispose() => _listener.Dispose();

    private static WriteTrace Begin() => WriteTrace.Begin("SAMPLED", 0, 1, Guid.NewGuid())!;

    private byte[] Encode()
    {
        byte[] bytes = new byte[_batch.Codec.CommandsBytes];
        _batch.Codec.WriteCommands(bytes);
        return bytes;
    }
}
