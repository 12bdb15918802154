using System.Security.Cryptography;

namespace Cluster.ObjectStores.Stores;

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
internal sealed class StoreProbe(IProbedStore store, CancellationToken cancellation)
{
    private const int RunsMax = 4;

    private bool _wasDenied;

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

    /// <summary>
    /// A denial may pass, as while rights are changed. So it counts as a policy only if the next run, whose first put is allowed, agrees.
    /// </summary>
    public static async Task<StoreProtections> RunAsync(IProbedStore store, string prefix, CancellationToken cancellation)
    {
        StoreProtections? before = null;
        for (var run = 0; run < RunsMax; run++)
        {
            var probe = new StoreProbe(store, cancellation);
            var found = await probe.RunOnceAsync(prefix).ConfigureAwait(false);
            if (!probe._wasDenied || found == before)
                return found;
            before = found;
        }

        throw new ObjectStoreException(ObjectStoreProblem.Denied, "open", store.Address, "the server denies requests only at times");
    }

    private static ObjectContent RandomContent() => ObjectContent.FromBytes(RandomNumberGenerator.GetBytes(32));

    private async Task<StoreProtections> RunOnceAsync(string prefix)
    {
        var s3 = store as S3ObjectStore;
        s3?.Dialect = default;
        var stem = $"{prefix}{(prefix.Length == 0 || prefix.EndsWith('/') ? "" : "/")}probe-{Guid.NewGuid():N}";
        var (name, missing) = (stem + ".lease", stem + "-missing.lease");
        var first = RandomNumberGenerator.GetBytes(32);
        var (put, creating) = await CreateAsync(name, ObjectContent.FromBytes(first)).ConfigureAwait(false);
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
            var verifies = await RefusesWrongDigestAsync(stem + "-digest.lease", creating).ConfigureAwait(false);
            s3?.Dialect = new S3Dialect { ComparesTags = tagIsMd5 && !verifies };
            var creates = await TryPutAsync(name, PutCondition.IfAbsent).ConfigureAwait(false) == false;
            var replaces = await ReplacesAsync(name).ConfigureAwait(false);
            if (replaces && await TryPutAsync(missing, PutCondition.IfTag(store.UnusedTag)).ConfigureAwait(false) == true)
            {
                s3?.Dialect = s3.Dialect with { MatchesMissing = true };
                replaces = s3 is not null;
                await TryDeleteAsync(missing).ConfigureAwait(false);
            }

            found = new StoreProtections(creates, replaces, ChecksUploads: verifies || tagIsMd5, listed);
        }
        finally
        {
            deletes = await TryDeleteAsync(name).ConfigureAwait(false);
        }

        return found with { DeniesDeletes = !deletes };
    }

    /// <summary>A policy may demand the condition, and a server may not know it. Returns the one that was accepted.</summary>
    private async Task<(PutResult, PutCondition)> CreateAsync(string name, ObjectContent content)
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

    private async Task<bool> RefusesWrongDigestAsync(string name, PutCondition condition)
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
            await TryDeleteAsync(name).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>The server must reject a wrong tag and accept the right one, quoted or else unquoted.</summary>
    private async Task<bool> ReplacesAsync(string name)
    {
        foreach (var bare in new[] { false, true })
        {
            if (store is S3ObjectStore s3)
                s3.Dialect = s3.Dialect with { BareTags = bare };
            if (await TryPutAsync(name, PutCondition.IfTag(store.UnusedTag)).ConfigureAwait(false) != false
                || await store.FindAsync(name, cancellation).ConfigureAwait(false) is not { Tag: { } tag })
                return false;
            if (await TryPutAsync(name, PutCondition.IfTag(tag)).ConfigureAwait(false) == true)
                return true;
        }

        return false;
    }

    /// <summary>Returns whether the object was written, or null if the server does not support or allow such a put.</summary>
    private async Task<bool?> TryPutAsync(string name, PutCondition condition)
    {
        try
        {
            return (await store.PutAsync(name, RandomContent(), condition, cancellation).ConfigureAwait(false)).Written;
        }
        catch (ObjectStoreException error) when (
            error.Problem is ObjectStoreProblem.Unsupported or ObjectStoreProblem.Invalid or ObjectStoreProblem.Denied)
        {
            _wasDenied |= error.Problem is ObjectStoreProblem.Denied;
            return null;
        }
    }

    private async Task<bool> TryDeleteAsync(string name)
    {
        try
        {
            await store.DeleteAsync(name, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Denied)
        {
            _wasDenied = true;
            return false;
        }
    }
}
