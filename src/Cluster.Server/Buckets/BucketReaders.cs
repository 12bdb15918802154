using Cluster.Buckets;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;

namespace Cluster.Server.Buckets;

/// <summary>The threads that read copies. A read that turns out slow starts again among the scans, so lookups wait for no scan.</summary>
internal sealed class BucketReaders
{
    public static readonly int ScansMax = Math.Max(32, 2 * Environment.ProcessorCount);

    private static readonly TimeSpan LookupTime = TimeSpan.FromMilliseconds(50);

    private readonly WorkerPool _lookups = new("bucket-lookup", Math.Max(8, 2 * Environment.ProcessorCount));
    private readonly WorkerPool _scans = new("bucket-reader", ScansMax);

    public Task<T> RunAsync<T>(Func<T> slow, CancellationToken cancellation) => _scans.RunAsync(slow, cancellation);

    /// <param name="send">Gets each portion, and whether it is the whole reply.</param>
    /// <returns>Whether there was any result.</returns>
    public async Task<bool> StreamAsync(
        BucketCommand command, Bucket bucket, Func<List<byte[]>, bool, Task> send, CancellationToken cancellation)
    {
        using var memory = new DocumentMemory(MemoryBudget.OfProcess, MemoryTurn.Patience, cancellation) { MayBlock = false };
        if (await _lookups.RunAsync(() => memory.Run(() => TryLookUp(command, bucket)), cancellation).ConfigureAwait(false) is { } all)
        {
            if (all.Count > 0) await send(all, true).ConfigureAwait(false);
            return all.Count > 0;
        }

        await memory.AwaitLackedAsync().ConfigureAwait(false);
        memory.MayBlock = true;
        using var results = new CommandResults(command, bucket, cancellation);
        for (bool isFirst = true; !results.IsAtEnd; isFirst = false)
        {
            var some = await RunAsync(() => memory.Run(results.ReadSome), cancellation).ConfigureAwait(false);
            if (some.Count == 0) return !isFirst;
            await send(some, isFirst && results.IsAtEnd).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Null if the read takes long, lacks memory, or has more than one large document or portion.</summary>
    private static List<byte[]>? TryLookUp(BucketCommand command, Bucket bucket)
    {
        using var limit = new CancellationTokenSource(LookupTime);
        using var results = new CommandResults(command, bucket, limit.Token);
        try
        {
            var some = results.ReadSome();
            return results.IsAtEnd || (some.Count == 1 && results.ReadSome().Count == 0) ? some : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }
}
