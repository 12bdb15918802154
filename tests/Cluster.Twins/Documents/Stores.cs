using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>The stores of two instances of an application. Even seeds share a file, and odd ones a bucket in the cluster.</summary>
internal sealed class Stores : IDisposable
{
    private readonly Bucket? _file;

    public Stores(Run run, string bucket)
    {
        _file = run.Seed % 2 == 0 ? Bucket.Open(run.PathOf("documents")) : null;
        First = _file is null ? Connect(run.Servers, bucket, run.Seed) : DocumentStore.For(_file);
        Second = _file is null ? Connect(run.Servers, bucket, run.Seed + 1) : DocumentStore.For(_file);
    }

    public DocumentStore First { get; }

    public DocumentStore Second { get; }

    public string Place => _file is null ? "cluster" : "file";

    public static DocumentStore Connect(Servers servers, string bucket, int node) =>
        DocumentStore.Connect(
            servers.HttpFrom(node), bucket, new() { User = Servers.User, Password = Servers.Password, Handler = servers.Http() });

    public void Dispose()
    {
        First.Dispose();
        Second.Dispose();
        _file?.Dispose();
    }
}
