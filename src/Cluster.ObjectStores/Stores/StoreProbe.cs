using System.Security.Cryptography;

namespace Cluster.Storage.Archive.Stores;

/// <summary>A store on a server whose protections are found by trying them.</summary>
internal interface IProbedStore : IObjectStore
{
    /// <summary>Well-formed, but of no object.</summary>
    string UnusedTag { get; }

    Task PutWithDigestAsync(string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation);

    /// <summary>Runs the probe, and keeps its result as the store's protections.</summary>
    Task ProbeAsync(CancellationToken cancellation);
}

/// <summary>
/// Tests a server with a probe object: reads, writes, conditional puts, upload verification and listings. A server that ignores a condition
/// overwrites the probe and is detected. It needs no right that the archive does not need: its names end like a lease's, which a policy
/// against overwrites must exempt. Without permission to delete, each start leaves a few bytes behind.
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
        var stem = $"{prefix}{(prefix.Length == 0 || prefix.EndsWith('/') ? "" : "/")}probe-{Guid.NewGuid():N}";
        var (name, missing) = (stem + ".lease", stem + "-missing.lease");
        var first = RandomNumberGenerator.GetBytes(32);
        var (put, creating) = await CreateAsync(store, name, ObjectContent.FromBytes(first), cancellation).ConfigureAwait(false);
        var s3 = store as S3ObjectStore;
        var tagIsMd5 = s3 is not null && S3Dialect.TagIsMd5(put.Tag, S3ObjectStore.Md5(new MemoryStream(first)));
        StoreProtections found;
        bool deletes;
        try
        {
            if (!(await ObjectTransfer.ReadAsync(store, name, first.Length, new RetryPolicy(), cancellation).ConfigureAwait(false)).AsSpan()
                .SequenceEqual(first))
                throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "open", name,
                    "the server did not return the test object as it was uploaded");
            var listed = false;
            await foreach (var item in store.ListAsync(name, cancellation).ConfigureAwait(false))
                listed |= item.Name == name;
            var verifies = await RefusesWrongDigestAsync(store, stem + "-digest.lease", creating, cancellation).ConfigureAwait(false);
            s3?.Dialect = new S3Dialect { ComparesTags = tagIsMd5 && !verifies };
            var creates = await TryPutAsync(store, name, PutCondition.IfAbsent, cancellation).ConfigureAwait(false) == false;
            var replaces = await ReplacesAsync(store, name, cancellation).ConfigureAwait(false);
            if (replaces
                && await TryPutAsync(store, missing, PutCondition.IfTag(store.UnusedTag), cancellation).ConfigureAwait(false) == true)
            {
                s3?.Dialect = s3.Dialect with { MatchesMissing = true };
                replaces = s3 is not null;
                await TryDeleteAsync(store, missing, cancellation).ConfigureAwait(false);
            }

            found = new StoreProtections(creates, replaces, ChecksUploads: verifies || tagIsMd5, listed);
        }
        finally
        {
            deletes = await TryDeleteAsync(store, name, cancellation).ConfigureAwait(false);
        }

        return found with { DeniesDeletes = !deletes };
    }

    /// <summary>A policy may demand the condition, and a server may not know it. Returns the one that was accepted.</summary>
    private static async Task<(PutResult, PutCondition)> CreateAsync(
        IProbedStore store, string name, ObjectContent content, CancellationToken cancellation)
    {
        try
        {
            return (await store.PutAsync(name, content, PutCondition.None, cancellation).ConfigureAwait(false), PutCondition.None);
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Denied)
        {
            return (await store.PutAsync(name, content, PutCondition.IfAbsent, cancellation).ConfigureAwait(false), PutCondition.IfAbsent);
        }
    }

    private static async Task<bool> RefusesWrongDigestAsync(
        IProbedStore store, string name, PutCondition condition, CancellationToken cancellation)
    {
        try
        {
            await store.PutWithDigestAsync(name, RandomContent(), RandomNumberGenerator.GetBytes(16), condition, cancellation)
                .ConfigureAwait(false);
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
            await TryDeleteAsync(store, name, cancellation).ConfigureAwait(false);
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

    /// <summary>Returns whether the object was written, or null if the server does not support or allow such a put.</summary>
    private static async Task<bool?> TryPutAsync(IProbedStore store, string name, PutCondition condition, CancellationToken cancellation)
    {
        try
        {
            return (await store.PutAsync(name, RandomContent(), condition, cancellation).ConfigureAwait(false)).Written;
        }
        catch (ObjectStoreException error) when (
            error.Problem is ObjectStoreProblem.Unsupported or ObjectStoreProblem.Invalid or ObjectStoreProblem.Denied)
        {
            return null;
        }
    }

    private static ObjectContent RandomContent() => ObjectContent.FromBytes(RandomNumberGenerator.GetBytes(32));

    private static async Task<bool> TryDeleteAsync(IProbedStore store, string name, CancellationToken cancellation)
    {
        try
        {
            await store.DeleteAsync(name, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Denied)
        {
            return false;
        }
    }
}
