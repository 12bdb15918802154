using System.Net;
using System.Net.Sockets;
using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>Buckets as their owners and providers set them up.</summary>
public sealed class BucketRuleTests
{
    [Theory]
    [InlineData(".lease", true)]
    [InlineData("nothing", false)]
    public async Task A_bucket_that_denies_overwrites_gets_an_archive_and_a_lease_if_those_are_exempt(string exempt, bool hasLease)
    {
        using var server = new S3Imitation(new S3Vendor())
        {
            Denies = request => request.HttpMethod == "PUT" && request.Headers["If-None-Match"] is null
                && !request.Url!.AbsolutePath.EndsWith(exempt, StringComparison.Ordinal),
        };
        await using var store = await S3VendorTests.OpenAsync(server.Options);
        Assert.Equal(StoreProtections.All with { Replaces = hasLease }, store.Protections);
        await ArchiveAsync(store);
    }

    [Fact]
    public async Task A_bucket_that_denies_deletes_gets_an_archive_and_a_warning()
    {
        var denied = new List<string>();
        using var server = new S3Imitation(new S3Vendor())
        {
            Denies = request =>
            {
                if (request.HttpMethod == "DELETE")
                    denied.Add(request.Url!.AbsolutePath);
                return request.HttpMethod == "DELETE";
            },
        };
        await using var store = await S3VendorTests.OpenAsync(server.Options);
        Assert.Contains("denies deletes", Assert.Single(store.Protections.Missing));
        await ArchiveAsync(store);
        Assert.Contains(denied, static name => name.Contains("/tails/", StringComparison.Ordinal));
        Assert.Contains(denied, static name => name.Contains("/snapshots/", StringComparison.Ordinal));
        await using var reader = S3ObjectStore.OpenForReading(server.Options);
        Assert.Contains(await reader.ListAsync("").ToListAsync(), static item => item.Name.EndsWith(".skip", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_delete_that_is_denied_only_later_is_an_error()
    {
        var denies = false;
        using var server = new S3Imitation(new S3Vendor()) { Denies = request => denies && request.HttpMethod == "DELETE" };
        await using var store = await S3VendorTests.OpenAsync(server.Options);
        denies = true;
        Assert.Equal(ObjectStoreProblem.Denied, (await Assert.ThrowsAsync<ObjectStoreException>(() => ArchiveAsync(store))).Problem);
    }

    [Theory]
    [InlineData("If-None-Match")]
    [InlineData("If-Match")]
    [InlineData("DELETE")]
    public async Task A_denial_that_passes_during_the_probe_costs_no_protection(string denied)
    {
        // The first delete of a probe is that of an object which was refused.
        var (seen, at) = (0, denied == "DELETE" ? 2 : 1);
        using var server = new S3Imitation(new S3Vendor())
        {
            Denies = request => (request.Headers[denied] is not null || request.HttpMethod == denied) && ++seen == at,
        };
        await using var store = await S3VendorTests.OpenAsync(server.Options);
        Assert.True(seen >= at);
        Assert.Equal(StoreProtections.All, store.Protections);
    }

    [Fact]
    public async Task A_denial_of_everything_that_begins_during_the_probe_fails_the_probe()
    {
        var denies = false;
        using var server = new S3Imitation(new S3Vendor()) { Denies = request => denies |= request.Headers["If-Match"] is not null };
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => S3VendorTests.OpenAsync(server.Options));
        Assert.Equal(ObjectStoreProblem.Denied, error.Problem);
    }

    [Theory]
    [InlineData("17", 17)]
    [InlineData("86400", 60)]
    public async Task A_retry_waits_as_long_as_the_server_asks_up_to_the_timeout(string header, int seconds)
    {
        using var server = new S3Imitation(new S3Vendor());
        var time = new Pauses();
        var options = server.Options with { Retries = server.Options.Retries with { Time = time } };
        await using var store = new RetryingObjectStore(S3ObjectStore.OpenForReading(options), server.Options.Retries);
        server.RetryAfter = header;
        Assert.Null(await store.FindAsync("a"));
        Assert.Equal([TimeSpan.FromSeconds(seconds)], time.Delays);
    }

    [Fact]
    public async Task New_objects_get_the_storage_class_and_one_that_cannot_be_read_is_refused()
    {
        var classes = new List<string?>();
        using var server = new S3Imitation(new S3Vendor())
        {
            Denies = request =>
            {
                if (request.HttpMethod is "PUT" or "POST" && request.QueryString["uploadId"] is null)
                    classes.Add(request.Headers["x-amz-storage-class"]);
                return false;
            },
        };
        var named = StoreAddress.Parse("s3://bucket?storage-class=standard_ia").Bucket!.StorageClass;
        await using var store = S3ObjectStore.OpenForReading(server.Options with { StorageClass = named });
        var put = await store.PutAsync("small", ObjectContent.FromBytes(new byte[1]), PutCondition.IfAbsent);
        await store.PutAsync("large", ObjectContent.FromBytes(new byte[400_000]), PutCondition.IfAbsent);
        await store.PutAsync("small", ObjectContent.FromBytes(new byte[2]), PutCondition.IfTag(put.Tag!));
        Assert.Equal(["STANDARD_IA", "STANDARD_IA", null], classes);
        Assert.Contains("read back", Assert.Throws<ObjectStoreException>(() => StoreAddress.Parse("s3://b?storageClass=GLACIER")).Message);
    }

    [Theory]
    [InlineData("t3.storage.dev", "true")]
    [InlineData("fly.storage.tigris.dev", "true")]
    [InlineData("storage.example", null)]
    public async Task Tigris_is_asked_for_consistent_answers(string host, string? expected)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();

        // Whatever the host is, the connection goes to that listener.
        await using var store = S3ObjectStore.OpenForReading(new S3Options
        {
            Bucket = "bucket", Endpoint = new Uri($"http://{host}"), AccessKey = "key", SecretKey = "secret", Region = "auto",
            Transport = () => new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync },
        });
        var finding = store.FindAsync("a");
        using var peer = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(peer.GetStream());
        string? found = null;
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
            found = line.Split(": ") is ["X-Tigris-Consistent", var value] ? value : found;
        await peer.GetStream().WriteAsync("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        Assert.Null(await finding);
        Assert.Equal(expected, found);

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(listener.LocalEndpoint, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }

    private static async Task ArchiveAsync(IObjectStore store)
    {
        await using var bench = new UploadBench { Remote = store, Retention = new RetentionPolicy { KeepFor = default, SnapshotsMin = 1 } };
        using var shard = new ReplicatedShard(7);
        var archiver = await bench.StartAsync(0);
        for (var round = 0; round < 2; round++)
        {
            shard.Write(40);
            await bench.CatchUpAsync(archiver, shard);
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
            await archiver.ApplyRetentionAsync(default);
        }

        await bench.AssertRestoredAsync(shard);
    }

    /// <summary>Ends each delay at once and notes it. Timeouts, which cancel something, never end.</summary>
    private sealed class Pauses : TimeProvider
    {
        public List<TimeSpan> Delays { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (state is Task)
                Delays.Add(dueTime);
            return base.CreateTimer(callback, state, state is Task ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, period);
        }
    }
}
