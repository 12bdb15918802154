using System.Net;
using System.Net.Sockets;
using static Cluster.Buckets.ReplicationResult;

namespace Cluster.Buckets.Tests.Replication;

public class CallbackReplicationTests : BucketTest
{
    [Fact]
    public void A_flush_sends_each_dirty_page_once_after_a_header()
    {
        var (primary, replica) = (Open(), Open("replica"));
        var sent = Connect(primary, batch => Apply(replica, batch));
        foreach (var document in Docs(0, 100)) primary.Insert(document);
        Assert.Equal(Ok, primary.Flush());
        var (data, pages, _) = Assert.Single(sent);
        Assert.Equal(64 + pages * 8192, data.Length);
        Assert.Equal(Enumerable.Range(0, pages), data[64..].Chunk(8192).Select(page => (int)BitConverter.ToUInt64(page, 3)).Order());
        AssertSamePages(primary, replica);
    }

    [Fact]
    public async Task An_asynchronous_callback_replicates_over_a_network()
    {
        var options = Manual with { ReplicationKey = new byte[32], CompressBatches = true };
        var (primary, replica) = (Open("primary", options), Open("replica", options));
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        primary.SetReplicationCallback(SendAsync, NoTimers);
        primary.InsertMany(Docs(0, 100));
        foreach (var reply in new[] { ReplicaUnavailable, Ok })
        {
            var flushed = primary.FlushAsync();
            using var connection = await server.AcceptTcpClientAsync();
            using var body = new MemoryStream();
            await connection.GetStream().CopyToAsync(body);
            if (reply == Ok) replica.ApplyReplicationBatch(body.ToArray());
            connection.Client.Send([(byte)reply]);
            Assert.Equal(reply, await flushed);
        }

        AssertSamePages(primary, replica);

        async Task<ReplicationResult> SendAsync(ReplicationBatch batch, CancellationToken cancellation)
        {
            using var client = new TcpClient();
            await client.ConnectAsync((IPEndPoint)server.LocalEndpoint, cancellation);
            var stream = client.GetStream();
            await stream.WriteAsync(batch.Data, cancellation);
            client.Client.Shutdown(SocketShutdown.Send);
            byte[] code = new byte[1];
            await stream.ReadExactlyAsync(code, cancellation);
            return (ReplicationResult)code[0];
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Several_replicas_converge_when_some_miss_batches(bool deltas)
    {
        var options = Manual with { DeltaBatches = deltas };
        var primary = Open("primary", options);
        Bucket[] replicas = [Open("1", options), Open("2", options), Open("3", options)];
        int down = -1;
        Connect(primary, batch => replicas.Index().Max(replica => replica.Index == down ? UnknownError : Apply(replica.Item, batch)));
        for (; down < 5; down++)
        {
            primary.Insert(Doc(down, 3000));
            Assert.Equal(down is >= 0 and < 3 ? UnknownError : Ok, primary.Flush());
        }

        Assert.All(replicas, replica => AssertSamePages(primary, replica));
    }

    [Fact]
    public void The_status_reports_failures_and_their_cause()
    {
        var (primary, error) = (Open(), new HttpRequestException("down"));
        var sent = Connect(primary, _ => throw error);
        primary.Insert(Doc(1));
        Assert.Equal([NetworkError, NetworkError], [primary.Flush(), primary.Flush()]);
        Assert.Equal(new ReplicationStatus(default, sent.Count, false, NetworkError, error), primary.ReplicationStatus);
    }

    [Fact]
    public void Each_flush_retries_the_same_pages_until_they_are_accepted()
    {
        var (primary, replica, attempts) = (Open(), Open("replica"), 0);
        var sent = Connect(primary, batch => ++attempts <= 2 ? NetworkError : Apply(replica, batch));
        primary.Insert(new BsonDocument("test", "data"));
        Assert.Equal([NetworkError, NetworkError, Ok, Ok], [primary.Flush(), primary.Flush(), primary.Flush(), primary.Flush()]);
        Assert.Equal(4, sent.Count(batch => batch.Data.SequenceEqual(sent[0].Data))); // An idle flush repeats the last batch.
        AssertSamePages(primary, replica);
    }

    [Theory]
    [InlineData(NetworkError)]
    [InlineData(DiskFull)]
    [InlineData(InvalidFormat)]
    [InlineData(ReplicaUnavailable)]
    [InlineData(TimeoutError)]
    [InlineData(UnknownError)]
    public void Lasting_failures_raise_an_alarm_and_drop_nothing(ReplicationResult failure)
    {
        var (primary, replica, alarms, round) = (Open(options: Tiny), Open("replica"), new List<(int, bool)>(), 0);
        var options = NoTimers with { AlarmChanged = status => alarms.Add((round, status.Alarm)) };
        Connect(primary, batch => round is > 0 and < 6 ? failure : Apply(replica, batch), options);
        for (; round <= 6; round++)
        {
            primary.Insert(Doc(round, 9000));
            primary.Flush();
        }

        Assert.Equal([(3, true), (6, false)], alarms);
        AssertSamePages(primary, replica);
    }

    [Fact]
    public void A_transfer_that_always_fails_after_its_first_batches_raises_the_alarm()
    {
        var (primary, disk) = (Open(), new TestSupport.Storage.SimulatedFileLayer());
        using var replica = Bucket.Open("/r", Tiny with { Files = disk });
        Connect(primary, batch => Apply(replica, batch), NoTimers with { MaxBatchBytes = 20_000 });
        primary.InsertMany(Docs(0, 100, 3000));
        disk.FreeSpace = 100_000;
        for (int i = 0; i < 9; i++) Assert.NotEqual(Ok, primary.Flush());
        Assert.True(primary.ReplicationStatus!.Alarm);
        disk.FreeSpace = long.MaxValue;
        Assert.Equal(Ok, primary.Flush());
        AssertSamePages(primary, replica);
    }

    [Theory]
    [InlineData(InvalidFormat, 3)]
    [InlineData(NetworkError, 30)]
    public void A_replaced_replica_is_refilled_even_if_it_only_returns_codes(ReplicationResult code, int failures)
    {
        var (primary, replica) = (Open(), Open("replica"));
        Connect(primary, batch => Record.Exception(() => Apply(replica, batch)) is null ? Ok : code);
        primary.Insert(Doc(1));
        primary.Flush();
        replica = Open("empty");
        primary.Insert(Doc(2));
        for (int i = 0; i < failures; i++) Assert.Equal(code, primary.Flush());
        Assert.Equal(Ok, primary.Flush());
        AssertSamePages(primary, replica);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_that_is_replaced_while_the_primary_is_idle_is_refilled(bool byTimer)
    {
        var (primary, replica) = (Open(options: Manual with { DeltaBatches = true }), Open("replica"));
        var options = NoTimers with { ReplicaCursor = _ => Task.FromResult(replica.ReplicationCursor) };
        Connect(primary, batch => Apply(replica, batch), byTimer ? options with { Interval = TimeSpan.FromMilliseconds(5) } : options);
        primary.Insert(Doc(1));
        primary.Flush();
        replica = Open("empty");
        if (byTimer) await replica.WatchAsync(0).FirstAsync().AsTask().WaitAsync(Patience);
        else Assert.Equal(Ok, primary.Flush());
        Assert.Equal([Doc(1)], replica.Find());
    }

    [Fact]
    public void An_idle_flush_notices_a_replaced_replica_without_its_cursor()
    {
        var (primary, replica) = (Open(options: Manual with { DeltaBatches = true }), Open("replica"));
        Connect(primary, batch => Apply(replica, batch));
        foreach (var document in Docs(1, 2))
        {
            primary.Insert(document);
            Assert.Equal((Ok, Ok), (primary.Flush(), primary.Flush()));
        }

        replica = Open("empty");
        Assert.Equal((ReplicationResult.InvalidFormat, Ok), (primary.Flush(), primary.Flush()));
        Assert.Equal(Docs(1, 2), replica.Find());
    }

    [Fact]
    public async Task Earlier_writes_below_the_threshold_reach_a_chain_of_replicas_without_a_flush()
    {
        var (primary, middle, last) = (Open(), Open("middle"), Open("last"));
        primary.Insert(Doc(1));
        Connect(middle, batch => Apply(last, batch));
        Connect(primary, batch => Apply(middle, batch), NoTimers with { Interval = TimeSpan.FromMilliseconds(10) });
        Assert.Equal(Doc(1), (await last.WatchAsync(0).FirstAsync().AsTask().WaitAsync(Patience)).Document);
    }

    [Fact]
    public void An_index_arrives_with_its_pages_and_works_after_reopening()
    {
        var (primary, replica) = (Open(), Open("replica"));
        Connect(primary, batch => Apply(replica, batch));
        primary.InsertMany(Docs(0, 70));
        primary.Flush();
        Assert.Equal(70, replica.Explain("""{"n": 1}""").Examined);
        primary.EnsureIndex("n");
        primary.Dispose();
        Assert.Equal(10, replica.Explain("""{"n": 1}""").Examined);
        replica.Dispose();
        Assert.Equal(10, Open("replica").Explain("""{"n": 1}""").Examined);
    }

    [Fact]
    public async Task A_stalled_callback_blocks_no_write_and_its_backlog_needs_neither_WAL_nor_large_batches()
    {
        var (primary, replica) = (Open(options: Tiny with { SyncThreshold = 100 }), Open("replica", Tiny));
        using SemaphoreSlim entered = new(0), resume = new(0);
        var sent = Connect(primary, Stall, NoTimers with { MaxBatchBytes = 100_000 });
        primary.InsertMany(Docs(0, 100));
        Assert.True(await entered.WaitAsync(Patience));
        for (int id = 100; id < 500; id += 20) primary.InsertMany(Docs(id, 20, 3000));
        Assert.InRange(primary.Status.WalBytes, 1, 400_000);
        resume.Release(int.MaxValue);
        Assert.Equal(Ok, await primary.FlushAsync());
        Assert.All(sent, batch => Assert.InRange(batch.Data.Length, 1, 100_000));
        AssertSamePages(primary, replica);

        ReplicationResult Stall(ReplicationBatch batch)
        {
            entered.Release();
            return resume.Wait(Patience) ? Apply(replica, batch) : TimeoutError;
        }
    }

    [Fact]
    public void A_callback_that_never_returns_times_out()
    {
        var (primary, never) = (Open(), new TaskCompletionSource<ReplicationResult>());
        primary.SetReplicationCallback((_, _) => never.Task, NoTimers with { Timeout = TimeSpan.FromMilliseconds(5) });
        primary.Insert(Doc(1));
        Assert.Equal(TimeoutError, primary.Flush());
    }

    [Fact]
    public void With_the_replicas_cursor_and_deltas_only_changed_bytes_are_sent()
    {
        var options = Manual with { DeltaBatches = true };
        var (primary, replica) = (Open("primary", options), Open("replica", options));
        primary.InsertMany(Docs(0, 100, 2000));
        CatchUp(primary, replica);
        var resume = NoTimers with { ReplicaCursor = _ => Task.FromResult(replica.ReplicationCursor) };
        var sent = Connect(primary, batch => Apply(replica, batch), resume);
        primary.Flush();
        primary.Update(BucketQuery.ById(5), new BsonDocument("n", 0));
        primary.Flush();
        Assert.InRange(Assert.Single(sent).Data.Length, 64, 500);
        AssertSamePages(primary, replica);
    }

    private static List<ReplicationBatch> Connect(
        Bucket primary, Func<ReplicationBatch, ReplicationResult> callback, ReplicationOptions? options = null)
    {
        var sent = new List<ReplicationBatch>();
        primary.SetReplicationCallback(
            batch =>
            {
                sent.Add(batch);
                return callback(batch);
            },
            options ?? NoTimers);
        return sent;
    }
}
