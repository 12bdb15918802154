using System.Security.Cryptography;

namespace Cluster.Storage.Archive.Stores;

/// <summary>A store on a server whose protections are found by trying them.</summary>
internal interface IProbedStore : IObjectStore
{
    /// <summary>Well-formed, but of no object.</summary>
    string UnusedTag { get; }

    Task PutWithDigestAsync(string name, ObjectContent content, byte[] md5, CancellationToken cancellation);

    /// <summary>Runs the probe, and keeps its result as the store's protections.</summary>
    Task ProbeAsync(CancellationToken cancellation);
}

/// <summary>
/// Tests a server with a probe object: reads, writes, conditional puts, upload verification and listings. A server that ignores a condition
/// overwrites the probe and is detected. Without permission to delete, each start leaves a few bytes behind.
/// </summary>
internal static class StoreProbe
{
    /// <summary>Probes a built-in store, and disposes it if that fails.</summary>
    public static async Task<T> PrepareAsync<T>(T store, CancellationToken cancellation) where T : IObjectStore
    {
        try
        {
            if (store is IProbedStore probed)
                await probed.ProbeAsync(cancellation).ConfigureAwait(false);
            return store;
        }
        catch
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public static async Task<StoreProtections> RunAsync(IProbedStore store, string prefix, CancellationToken cancellation)
    {
        var name = $"{prefix}{(prefix.Length == 0 || prefix.EndsWith('/') ? "" : "/")}probe-{Guid.NewGuid():N}";
        var first = RandomNumberGenerator.GetBytes(32);
        var put = await store.PutAsync(name, ObjectContent.FromBytes(first), PutCondition.None, cancellation).ConfigureAwait(false);
        var s3 = store as S3ObjectStore;
        var tagIsMd5 = s3 is not null && S3Dialect.TagIsMd5(put.Tag, S3ObjectStore.Md5(new MemoryStream(first)));
        try
        {
            if (!(await ObjectTransfer.ReadAsync(store, name, first.Length, new RetryPolicy(), cancellation).ConfigureAwait(false)).AsSpan()
                .SequenceEqual(first))
                throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "open", name,
                    "the server did not return the test object as it was uploaded");
            var listed = false;
            await foreach (var item in store.ListAsync(name, cancellation).ConfigureAwait(false))
                listed |= item.Name == name;
            var verifies = await RefusesWrongDigestAsync(store, name + "-digest", cancellation).ConfigureAwait(false);
            s3?.Dialect = new S3Dialect { ComparesTags = tagIsMd5 && !verifies };
            var creates = await TryPutAsync(store, name, PutCondition.IfAbsent, cancellation).ConfigureAwait(false) == false;
            var replaces = await ReplacesAsync(store, name, cancellation).ConfigureAwait(false);
            if (replaces
                && await TryPutAsync(store, name + "-missing", PutCondition.IfTag(store.UnusedTag), cancellation)
                    .ConfigureAwait(false) == true)
            {
                s3?.Dialect = s3.Dialect with { MatchesMissing = true };
                replaces = s3 is not null;
                await DeleteAsync(store, name + "-missing", cancellation).ConfigureAwait(false);
            }

            return new StoreProtections(creates, replaces, ChecksUploads: verifies || tagIsMd5, listed);
        }
        finally
        {
            await DeleteAsync(store, name, cancellation).ConfigureAwait(false);
        }
    }

    private static async Task<bool> RefusesWrongDigestAsync(IProbedStore store, string name, CancellationToken cancellation)
    {
        try
        {
            await store.PutWithDigestAsync(name, RandomContent(), RandomNumberGenerator.GetBytes(16), cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Mismatch or ObjectStoreProblem.Invalid)
        {
            return true;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Unavailable)
        {
            // A server may answer a wrong digest with an internal error. That proves nothing, so the other checks stay on.
            return false;
        }
        finally
        {
            await DeleteAsync(store, name, cancellation).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>The server must reject a wrong tag and accept the right one, quoted or else unquoted.</summary>
    private static async Task<bool> ReplacesAsync(IProbedStore store, string name, CancellationToken cancellation)
    {
        foreach (var bare in new[] { false, true })
        {
            if (store is S3ObjectStore s3)
                s3.Dialect = s3.Dialect with { BareTags = bare };
            if (await TryPutAsync(store, name, PutCondition.IfTag(store.UnusedTag), cancellation).ConfigureAwait(false) != false
                || await store.FindAsync(name, cancellation).ConfigureAwait(false) is not { Tag: { } tag })
                return false;
            if (await TryPutAsync(store, name, PutCondition.IfTag(tag), cancellation).ConfigureAwait(false) == true)
                return true;
        }

        return false;
    }

    /// <summary>Returns whether the object was written, or null if the server reports the condition as unsupported.</summary>
    private static async Task<bool?> TryPutAsync(IProbedStore store, string name, PutCondition condition, CancellationToken cancellation)
    {
        try
        {
            return (await store.PutAsync(name, RandomContent(), condition, cancellation).ConfigureAwait(false)).Written;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Unsupported or ObjectStoreProblem.Invalid)
        {
            return null;
        }
    }

    private static ObjectContent RandomContent() => ObjectContent.FromBytes(RandomNumberGenerator.GetBytes(32));

    private static async Task DeleteAsync(IProbedStore store, string name, CancellationToken cancellation)
    {
        try
        {
            await store.DeleteAsync(name, cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Denied)
        {
            // Credentials without permission to delete are good practice.
        }
    }
}
