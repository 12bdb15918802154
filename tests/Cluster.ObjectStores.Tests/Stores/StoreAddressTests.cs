using System.Net.Sockets;
using Amazon.Runtime;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;
using RetryPolicy = Cluster.Storage.Archive.Stores.RetryPolicy;

namespace Cluster.ObjectStores.Tests.Stores;

public sealed class StoreAddressTests
{
    [Fact]
    public void Bucket_and_folder_addresses_are_parsed()
    {
        var address = StoreAddress.Parse("s3://backups/a/b/?endpoint=https%3A%2F%2Fminio%3A9000&region=eu-west-1&path-style=off");
        Assert.Equal(
            ("backups", "a/b", "eu-west-1", false),
            (address.Bucket!.Bucket, address.Prefix, address.Bucket.Region, address.Bucket.PathStyle));
        Assert.Equal(new Uri("https://minio:9000"), address.Bucket.Endpoint);
        Assert.Equal("/var/backup", StoreAddress.Parse("file:///var/backup").Folder);
        Assert.Equal("/var/backup", StoreAddress.Parse("/var/backup/").Folder!.TrimEnd('/'));
    }

    [Theory]
    [InlineData("", "a folder")]
    [InlineData("http://minio:9000/bucket", "endpoint=http://")]
    [InlineData("s3://bucket?regoin=x", "'regoin'")]
    [InlineData("s3://bucket?endpoint=ftp://minio", "the endpoint must be")]
    [InlineData("s3://me:secret@bucket/a", "credentials")]
    [InlineData("abs://me:secret@container/a", "credentials")]
    [InlineData("abs://me@container/a?sv=1&sig=secret@", "SAS token")]
    [InlineData("abs://me@container/a?endpoint=https://host?sig=secret@", "SAS token")]
    [InlineData("https://host/container?sig=secret@", "abs://ACCOUNT@CONTAINER")]
    [InlineData("AccountName=me;AccountKey=secret@", "connection string")]
    [InlineData("gs://secret@bucket", "gs://BUCKET")]
    [InlineData("gs://bucket?region=x", "endpoint and credentials")]
    [InlineData("s3://arn:aws:s3::123456789012:accesspoint/many.mrap", "in one region")]
    public void An_invalid_address_is_rejected_without_revealing_its_secret(string text, string named)
    {
        var error = Assert.Throws<ObjectStoreException>(() => StoreAddress.Parse(text));
        Assert.Equal(ObjectStoreProblem.Invalid, error.Problem);
        Assert.Contains(named, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret@", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_opened_for_reading_rejects_writes()
    {
        var folder = Directory.CreateTempSubdirectory("read-only-").FullName;
        try
        {
            await using var store = StoreAddress.Parse(folder).OpenForReading(new RetryPolicy { Attempts = 1 });
            Assert.Equal(ObjectStoreProblem.Denied,
                (await Assert.ThrowsAsync<ObjectStoreException>(() =>
                    store.PutAsync("a", ObjectContent.FromBytes([1]), PutCondition.None))).Problem);
            Assert.Empty(Directory.EnumerateFileSystemEntries(folder));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("s3://backups/a?endpoint=http://localhost:9000&path-style=off")]
    [InlineData("s3://backups/a?endpoint=localhost:9000&forcePathStyle=false")]
    [InlineData("s3://backups.localhost:9000/a?force-path-style=0")]
    public void The_spellings_of_SQLite_replicas_name_an_archive_too(string url)
    {
        var bucket = StoreAddress.Parse(url).Bucket!;
        Assert.Equal(
            ("backups", "a", new Uri("http://localhost:9000"), false), (bucket.Bucket, bucket.Prefix, bucket.Endpoint, bucket.PathStyle));
    }

    [Fact]
    public async Task An_access_point_is_reached_under_its_own_host_name_and_region()
    {
        using var server = new S3Imitation(new S3Vendor { Region = "eu-west-1" });
        var route = new ToBucket(server.Endpoint);
        var address = StoreAddress.Parse("s3://arn:aws:s3:eu-west-1:123456789012:accesspoint/point/a/b?endpoint=http://localhost");
        await using var store = await address.With("key", "secret", () => route).OpenAsync(new RetryPolicy());
        Assert.Equal(("a/b", "point-123456789012.localhost", StoreProtections.All), (address.Prefix, route.Host, store.Protections));
    }

    [Theory]
    [InlineData("s3://bucket?region=us-east-1&", "key", "secret")]
    [InlineData("abs://account@container?", null, "c2VjcmV0")]
    [InlineData("gs://bucket?", null, null)]
    public async Task A_server_that_resets_connections_counts_as_unavailable(string address, string? key, string? secret)
    {
        using var server = new ResettingServer();
        await using var store = StoreAddress.Parse($"{address}endpoint={server.Url}").With(key, secret)
            .OpenForReading(new RetryPolicy { Attempts = 1 });
        for (int call = 0; call < ResettingServer.Calls; call++)
        {
            var failure = await Assert.ThrowsAsync<ObjectStoreException>(() => store.FindAsync("a"));
            Assert.Equal(ObjectStoreProblem.Unavailable, failure.Problem);
        }
    }

    /// <summary>The SDK asks for credentials through an HTTP client of its own, and wraps the errors of some sources.</summary>
    [Fact]
    public void A_socket_error_from_the_credentials_of_S3_counts_as_unavailable()
    {
        var broken = new SocketException((int)SocketError.NotConnected);
        Assert.All((Exception[])[broken, new AmazonClientException("no credentials", broken)], error =>
            Assert.Equal(ObjectStoreProblem.Unavailable, S3Errors.Translate("open", "a", error).Problem));
    }

    [Fact]
    public async Task A_registered_scheme_gets_the_parts_of_its_URL_and_cannot_be_taken_again()
    {
        StoreLocation? seen = null;
        StoreSchemes.Register("Vault", Open);
        var address = StoreAddress.Parse("vault://me@host:22/a%20b/?token=x%26y");
        await using var store = await address.OpenAsync(new RetryPolicy());
        Assert.Equal(("memory", "vault://me@host:22/a b", "x&y"), (store.Address, $"{seen}", seen!.Parameters["token"]));
        Assert.DoesNotContain("token", address.ToString());
        Assert.All(["vault", "s3", "file", "a b", ""], name => Assert.Throws<ArgumentException>(() => StoreSchemes.Register(name, Open)));

        IObjectStore Open(StoreLocation location)
        {
            seen = location;
            return new MemoryObjectStore();
        }
    }

    private sealed class ToBucket(Uri server) : DelegatingHandler(StoreLocation.DefaultTransport())
    {
        public string? Host { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Host = request.RequestUri!.Host;
            (request.RequestUri, request.Headers.Host) = (new Uri(server, "bucket" + request.RequestUri.PathAndQuery), null);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
