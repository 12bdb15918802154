using System.Buffers;
using System.Security.Cryptography;

namespace Cluster.ObjectStores.Stores;

/// <summary>Downloads whole objects. An interrupted transfer resumes where it stopped, provided that the object has not changed.</summary>
internal static class ObjectTransfer
{
    private const int CopyBytes = 128 << 10;

    /// <summary>The whole object if it is no longer than <paramref name="bytesMax"/>.</summary>
    public static async Task<byte[]> ReadAsync(
        IObjectStore store, string name, int bytesMax, RetryPolicy policy, CancellationToken cancellation = default)
    {
        var bytes = new MemoryStream();
        await CopyAsync(store, name, bytes, null, bytesMax, policy, cancellation).ConfigureAwait(false);
        return bytes.ToArray();
    }

    public static async Task<byte[]> HashAsync(
        IObjectStore store, string name, RetryPolicy policy, CancellationToken cancellation = default)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        await CopyAsync(store, name, null, hash, long.MaxValue, policy, cancellation).ConfigureAwait(false);
        return hash.GetHashAndReset();
    }

    /// <summary>
    /// Copies the object to <paramref name="target"/> and feeds it to <paramref name="hash"/>, each if given. Returns its length.
    /// </summary>
    public static async Task<long> CopyAsync(
        IObjectStore store,
        string name,
        Stream? target,
        IncrementalHash? hash,
        long bytesMax,
        RetryPolicy policy,
        CancellationToken cancellation = default)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        long copied = 0;
        string? tag = null;
        try
        {
            while (!await policy.RunAsync(_ => ContinueAsync(copied), cancellation).ConfigureAwait(false))
                await Task.Delay(policy.DelayAfter(1), policy.Time, cancellation).ConfigureAwait(false);
            return copied;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        // False after an interruption that followed progress, which does not count as a failed attempt.
        async Task<bool> ContinueAsync(long from)
        {
            var download = await store.OpenAsync(name, from, cancellation).ConfigureAwait(false);
            await using var closing = download.ConfigureAwait(false);
            if (from > 0 && download.Tag != tag)
                throw new ObjectStoreException(ObjectStoreProblem.Invalid, "read", name, "it was replaced during the download");
            tag = download.Tag;
            if (from + download.Length > bytesMax)
                throw new ObjectStoreException(ObjectStoreProblem.Invalid, "read", name,
                    $"it has {from + download.Length} bytes; the limit is {bytesMax}");
            try
            {
                while (await PartAsync(download.Content, buffer, name, policy, cancellation).ConfigureAwait(false) is > 0 and var count)
                {
                    hash?.AppendData(buffer, 0, count);
                    if (target is not null)
                        await target.WriteAsync(buffer.AsMemory(0, count), cancellation).ConfigureAwait(false);
                    copied += count;
                }

                return true;
            }
            catch (ObjectStoreException error) when (error.IsTransient && copied > from)
            {
                return false;
            }
        }
    }

    private static async Task<int> PartAsync(Stream content, byte[] buffer, string name, RetryPolicy policy, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(policy.AttemptTimeout, policy.Time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            return await content.ReadAsync(buffer, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException error) when (!cancellation.IsCancellationRequested)
        {
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "read", name,
                $"no data received for {policy.AttemptTimeout.TotalSeconds} s", error);
        }
    }
}
