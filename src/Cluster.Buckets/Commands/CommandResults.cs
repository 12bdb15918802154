namespace Cluster.Buckets.Commands;

/// <summary>The reply of a command in portions. The command begins with the first read.</summary>
internal sealed class CommandResults(BucketCommand command, Bucket bucket, CancellationToken cancellation) : IDisposable
{
    private IEnumerator<byte[]>? _results;

    public bool IsAtEnd { get; private set; }

    /// <summary>Blocks.</summary>
    public List<byte[]> ReadSome()
    {
        var some = Bucket.ReadSome(_results ??= command(bucket, cancellation).GetEnumerator());
        IsAtEnd = some.Sum(document => document.Length) < Bucket.BytesPerAsyncRead;
        return some;
    }

    public void Dispose() => _results?.Dispose();
}
