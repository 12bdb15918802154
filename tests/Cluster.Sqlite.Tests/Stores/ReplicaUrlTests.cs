using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.Sqlite.Tests;

public sealed class ReplicaUrlTests
{
    [Theory]
    [InlineData("backup/a%20b", "backup/a%20b")]
    [InlineData("file:///backup/a%20b#1", "/backup/a b#1")]
    [InlineData("file:/backup/a%20b", "/backup/a b")]
    [InlineData(" FILE://./backup\r\n", "./backup")]
    public void A_folder_is_a_path_or_a_file_URL(string url, string path) => Assert.Equal(path, ReplicaOptions.Parse(url).ToString());

    [Theory]
    [InlineData("s3://b/p//q/", null, false)]
    [InlineData("s3://b/p/q?endpoint=10.0.0.5:9000&concurrency=2", "http://10.0.0.5:9000/", true)]
    [InlineData("s3://b/p/q?endpoint=s3.example&force-path-style=No", "https://s3.example/", false)]
    [InlineData("s3://b.localhost:9000/p/q", "http://localhost:9000/", true)]
    [InlineData("s3://b.nyc3.digitaloceanspaces.com/p/q?forcePathStyle=0", "https://nyc3.digitaloceanspaces.com/", false)]
    public void A_bucket_URL_gives_the_endpoint_and_the_addressing_style(string url, string? endpoint, bool pathStyle)
    {
        var options = ReplicaOptions.Parse(url).ToS3Options(_ => null);
        Assert.Equal(("b", "p/q", endpoint, pathStyle), (options.Bucket, options.Prefix, options.Endpoint?.ToString(), options.PathStyle));
    }

    [Theory]
    [InlineData("sftp://me:hunter2@host/p", "sftp:// is not supported")]
    [InlineData("s3://me:hunter2@b/p", "credentials")]
    [InlineData("s3://b/p?sseCustomerKey=hunter2", "sseCustomerKey is not supported")]
    [InlineData("s3://b/p?endpont=x", "'endpont'")]
    [InlineData("s3://b/p?skipVerify=maybe", "true or false")]
    [InlineData("s3://b/p?partSize=10", "5 MiB")]
    [InlineData("s3://b/../p", "'..'")]
    [InlineData("", "empty")]
    public void A_wrong_URL_is_rejected_with_its_cause_and_without_its_secret(string url, string cause)
    {
        var message = Assert.Throws<ObjectStoreException>(() => ReplicaStore.Open(url)).Message;
        Assert.Contains(cause, message);
        Assert.DoesNotContain("hunter2", message);
    }

    [Theory]
    [InlineData("LITESTREAM", "LITESTREAM_SECRET_ACCESS_KEY")]
    [InlineData("LITESTREAM REPLICATE", "REPLICATE_SECRET_ACCESS_KEY")]
    [InlineData("LITESTREAM AWS", null)]
    public void Credentials_come_from_the_first_family_of_variables_that_is_set(string set, string? secret) => Assert.Equal(
        secret, ReplicaOptions.Parse("s3://b")
            .ToS3Options(name => name.Contains("KEY") && set.Contains(name[..3]) ? name : null).SecretKey);
}
