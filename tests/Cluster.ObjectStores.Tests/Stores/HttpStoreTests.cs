using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>What abs:// and gs:// must both do.</summary>
public abstract class HttpStoreTests : ObjectStoreConformance
{
    protected static readonly RetryPolicy Retries = new() { Delay = TimeSpan.FromMilliseconds(1), BusyDelay = TimeSpan.Zero };

    protected override int LargeBytes => HttpObjectStore.WholeBytesMax + 1000;

    [Fact]
    public async Task The_store_has_all_protections_and_conforms()
    {
        await using var store = await NewBucket().OpenAsync(Retries);
        Assert.Equal(StoreProtections.All, store.Protections);
        await AllAsync(store);
    }

    [Fact]
    public async Task An_archive_is_written_through_failovers_and_restored()
    {
        await using var store = await NewBucket().OpenAsync(Retries);
        await using var bench = new UploadBench { Remote = store };
        await ArchiverStoreTests.LiveAsync(bench);
    }

    [Theory]
    [InlineData(10_000)]
    [InlineData(HttpObjectStore.WholeBytesMax + 10_000)]
    public async Task A_transfer_survives_a_damaged_upload_a_lost_reply_and_broken_downloads(int length)
    {
        var line = new BadLine();
        await using var store = await (NewBucket().Location! with { Transport = () => line, Retries = Retries }).OpenAsync(default);
        var bytes = ArchiveSamples.Bytes(new Random(1), length);
        (line.DamagedUploads, line.LostReplies) = (1, 1);
        var put = await store.PutAsync("a", ObjectContent.FromBytes(bytes), PutCondition.IfAbsent);
        Assert.Equal(new PutResult(true, (await store.FindAsync("a"))!.Tag), put);
        line.BrokenDownloads = 8;
        Assert.Equal(bytes, await ObjectTransfer.ReadAsync(store, "a", length, Retries));
        Assert.Equal((0, 0, 0), (line.DamagedUploads, line.LostReplies, line.BrokenDownloads));
    }

    [Fact]
    public async Task A_missing_bucket_does_not_look_empty()
    {
        await using var store = (NewBucket().Location! with { Bucket = "missing" }).OpenForReading();
        Assert.Equal(ObjectStoreProblem.Invalid, (await ListingFailsAsync(store)).Problem);
    }

    protected static Task<ObjectStoreException> ListingFailsAsync(IObjectStore store) =>
        Assert.ThrowsAsync<ObjectStoreException>(() => store.ListAsync("").ToListAsync().AsTask());

    private protected abstract StoreAddress NewBucket();

    private sealed class BadLine() : DelegatingHandler(StoreLocation.DefaultTransport())
    {
        public int DamagedUploads { get; set; }

        /// <summary>Of requests that have published an object.</summary>
        public int LostReplies { get; set; }

        public int BrokenDownloads { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (DamagedUploads > 0 && request.Content is { Headers.ContentLength: > 5000 } content)
            {
                DamagedUploads--;
                var bytes = await content.ReadAsByteArrayAsync(cancellationToken);
                bytes[5000] ^= 1;
                request.Content = Replace(content, new MemoryStream(bytes));
            }

            var response = await base.SendAsync(request, cancellationToken);
            if (LostReplies > 0 && response.IsSuccessStatusCode
                && (response.Headers.ETag is not null || response.Content.Headers.ContentLength > 0))
            {
                LostReplies--;
                response.Dispose();
                throw new HttpRequestException("the reply is lost");
            }

            if (BrokenDownloads > 0)
            {
                BrokenDownloads--;
                var bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken);
                response.Content = Replace(response.Content, new BreakingStream(bytes[..100]));
            }

            return response;
        }

        private static StreamContent Replace(HttpContent old, Stream body)
        {
            var content = new StreamContent(body);
            foreach (var (name, values) in old.Headers)
                content.Headers.TryAddWithoutValidation(name, values);
            return content;
        }
    }

    private sealed class BreakingStream(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) =>
            Position < Length ? base.Read(buffer, offset, count) : throw new IOException("the connection is broken");
    }
}
