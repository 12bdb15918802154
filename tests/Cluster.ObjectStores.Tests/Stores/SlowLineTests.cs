using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

public sealed class SlowLineTests : IDisposable
{
    private readonly S3Imitation _server = new(new S3Vendor());

    public void Dispose() => _server.Dispose();

    [Fact, Trait("Tier", "2")]
    public async Task Transfers_on_a_shared_slow_link_complete_despite_exceeding_the_timeout()
    {
        using var line = new SlowLine(_server.Endpoint);
        var retries = new RetryPolicy { AttemptTimeout = TimeSpan.FromSeconds(2) };
        await using var direct = await S3VendorTests.OpenAsync(_server.Options);
        await using var slow = Open(line, retries);
        var bytes = ArchiveSamples.Bytes(new Random(1), 80_000);
        await direct.PutAsync("down", ObjectContent.FromBytes(bytes), PutCondition.None);
        var download = ObjectTransfer.ReadAsync(slow, "down", bytes.Length, retries);
        await Task.WhenAll(
            slow.PutAsync("whole", ObjectContent.FromBytes(bytes[..70_000]), PutCondition.IfAbsent),
            slow.PutAsync("parts", ObjectContent.FromBytes(bytes), PutCondition.IfAbsent));
        Assert.Equal(bytes, await download);
        Assert.Equal(bytes[..70_000], await ObjectTransfer.ReadAsync(direct, "whole", bytes.Length, retries));
        Assert.Equal(bytes, await ObjectTransfer.ReadAsync(direct, "parts", bytes.Length, retries));
        Assert.InRange(slow.UploadBytesPerSecond!.Value, 1000, 60_000);
    }

    [Theory]
    [InlineData("put", 0)]
    [InlineData("parts", 0)]
    [InlineData("find", 0)]
    [InlineData("delete", 0)]
    [InlineData("list", 0)]
    [InlineData("list", 220)]
    [InlineData("read", 0)]
    [InlineData("read", 1000)]
    public async Task A_stalled_link_fails_the_call(string operation, int answerBytes)
    {
        await using var direct = await S3VendorTests.OpenAsync(_server.Options);
        await direct.PutAsync("a", ObjectContent.FromBytes(new byte[5000]), PutCondition.None);
        using var line = new SlowLine(_server.Endpoint) { AnswerBytesMax = answerBytes };
        await using var store = Open(line, new RetryPolicy { Attempts = 1, AttemptTimeout = TimeSpan.FromMilliseconds(200) });
        var call = operation switch
        {
            "put" => store.PutAsync("b", ObjectContent.FromBytes(new byte[5000]), PutCondition.None),
            "parts" => store.PutAsync("b", ObjectContent.FromBytes(new byte[80_000]), PutCondition.None),
            "find" => store.FindAsync("a"),
            "delete" => store.DeleteAsync("a"),
            "list" => store.ListAsync("").ToListAsync().AsTask(),
            _ => Task.Run(async () =>
            {
                // Verify and restore decode with blocking reads.
                await using var download = await store.OpenAsync("a");
                download.Content.CopyTo(Stream.Null);
            }),
        };
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => call.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(ObjectStoreProblem.Unavailable, error.Problem);
    }

    [Fact]
    public void The_stall_timeout_grows_until_a_part_passes_a_buffering_proxy()
    {
        const int Part = 16 << 20;
        var patience = new UploadStallTimeout(new RetryPolicy { AttemptTimeout = TimeSpan.FromSeconds(20) });
        Assert.Equal(80, patience.After(Part, TimeSpan.Zero).TotalSeconds);
        for (var failure = 0; failure < 2; failure++)
        {
            patience.TimedOut(Part, patience.After(Part, TimeSpan.Zero));
            patience.Arrived(1 << 20, TimeSpan.FromSeconds(21));
        }

        Assert.True(patience.After(Part, TimeSpan.Zero).TotalSeconds > Part / 50_000);
        Assert.InRange(patience.After(1000, TimeSpan.Zero).TotalSeconds, 20, 21);
        patience.Arrived(Part, TimeSpan.FromSeconds(1));
        Assert.Equal(80, patience.After(Part, TimeSpan.Zero).TotalSeconds);
    }

    [Fact]
    public void The_speed_adds_up_uploads_and_leaves_out_idle_time()
    {
        var time = new ManualTimeProvider();
        var meter = new UploadMeter(time);
        Assert.Null(meter.BytesPerSecond);
        using (UploadMeter.Upload one = meter.Begin(1 << 20)!, other = meter.Begin(1 << 20)!)
        {
            for (var second = 0; second < 30; second++)
            {
                time.Advance(TimeSpan.FromSeconds(1));
                one.Sent(20_000);
                other.Sent(30_000);
            }
        }

        time.Advance(TimeSpan.FromHours(1));
        Assert.InRange(meter.BytesPerSecond!.Value, 49_000, 51_000);
    }

    [Fact]
    public void The_speed_is_right_after_a_fast_upload_and_one_that_waited_in_a_buffer()
    {
        var time = new ManualTimeProvider();
        var meter = new UploadMeter(time);
        foreach (var seconds in new[] { 1, 320 })
        {
            using var upload = meter.Begin(16_000_000)!;
            upload.Sent(16_000_000);
            time.Advance(TimeSpan.FromSeconds(seconds));
        }

        Assert.InRange(meter.BytesPerSecond!.Value, 50_000, 55_000);
    }

    private RetryingObjectStore Open(SlowLine line, RetryPolicy retries) => new(
        S3ObjectStore.OpenForReading(_server.Options with { Endpoint = line.Endpoint, PartBytes = 75_000, Retries = retries }), retries);
}
