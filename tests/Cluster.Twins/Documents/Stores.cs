using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>The stores of two instances of an application. Even seeds share a file, and odd ones a bucket in the cluster.</summary>
internal sealed class Stores : IDisposable
{
    private readonly Bucket? _file;

    public Stores(Run run, string bucket, Servers? servers = null, BucketOptions? options = null)
    {
        _file = IsFile(run) ? Bucket.Open(run.PathOf("documents"), options) : null;
        First = _file is null ? Connect(servers ?? run.Servers, bucket, run.Seed) : DocumentStore.For(_file);
        Second = _file is null ? Connect(servers ?? run.Servers, bucket, run.Seed + 1) : DocumentStore.For(_file);
    }

    public DocumentStore First { get; }

    public DocumentStore Second { get; }

    public string Place => _file is null ? "cluster" : "file";

    public static bool IsFile(Run run) => run.Seed % 2 == 0;

    private static DocumentStore Connect(Servers servers, string bucket, int node) =>
        DocumentStore.Connect(
            servers.HttpFrom(node), bucket, new() { User = Servers.User, Password = Servers.Password, Handler = servers.Http() });

    public void Dispose()
    {
        First.Dispose();
        Second.Dispose();
        _file?.Dispose();
    }
}
