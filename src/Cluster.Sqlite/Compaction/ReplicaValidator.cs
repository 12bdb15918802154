using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>A fault in a replica. <see cref="Type"/> is "unsorted", "gap", "overlap", "unrestorable" or "damaged".</summary>
public sealed record ReplicaFinding(int Level, string Type, string Message);

/// <summary>Checks that each level is contiguous and that the latest TXID can be restored. It changes nothing.</summary>
public static class ReplicaValidator
{
    /// <summary>With <paramref name="readFiles"/> it also decodes every file. No findings mean that the replica is valid.</summary>
    public static async Task<IReadOnlyList<ReplicaFinding>> ValidateAsync(
        IReplicaStore store, bool readFiles = false, CancellationToken cancellation = default)
    {
        var files = await store.ListAllAsync(cancellation).ConfigureAwait(false);
        var findings = CheckChain(files).ToList();

        // A listing is not atomic, so it can show a gap while files come and go. A real fault appears twice.
        if (findings.Count > 0)
            findings = [.. findings.Intersect(CheckChain(await store.ListAllAsync(cancellation).ConfigureAwait(false)))];
        foreach (var file in readFiles ? files : [])
        {
            if (await FindDamageAsync(store, file, cancellation).ConfigureAwait(false) is { } damage)
                findings.Add(new ReplicaFinding(file.Level, "damaged", $"{LtxFormat.FileName(file.MinTxId, file.MaxTxId)}: {damage}"));
        }

        return findings;
    }

    /// <summary>Reads a whole file. Throws if it is missing or damaged.</summary>
    internal static async Task VerifyAsync(IReplicaStore store, LtxFileInfo file, CancellationToken cancellation)
    {
        using var content = await store.OpenAsync(file, cancellation).ConfigureAwait(false);
        await WorkerPool.Shared.RunAsync(() =>
        {
            using var decoder = new LtxDecoder(content);
            file.CheckName(decoder.Header);
            decoder.ReadToEnd(cancellation);
        }, cancellation).ConfigureAwait(false);
    }

    private static IEnumerable<ReplicaFinding> CheckChain(List<LtxFileInfo> files)
    {
        foreach (var (previous, file) in files.Zip(files.Skip(1)))
        {
            var expected = previous.MaxTxId.Next;
            if (file.Level != previous.Level || file.Level == LtxFileInfo.SnapshotLevel || file.MinTxId == expected)
                continue;
            var (type, title) = file.MinTxId < previous.MinTxId ? ("unsorted", "files out of order")
                : file.MinTxId < expected ? ("overlap", "TXID overlap")
                : ("gap", "TXID gap");
            yield return new(
                file.Level, type, $"{title}: prev.MaxTXID={previous.MaxTxId}, curr.MinTXID={file.MinTxId} (expected {expected})");
        }

        var reached = LtxChain.From(TxId.Zero, files).LastOrDefault()?.MaxTxId ?? TxId.Zero;
        if (files.Exists(file => file.MaxTxId > reached))
            yield return new(0, "unrestorable", $"no level has TXID {reached.Next}, so the latest state cannot be restored");
    }

    /// <summary>Reads a whole file. Null if it is sound or has been deleted.</summary>
    internal static async Task<string?> FindDamageAsync(IReplicaStore store, LtxFileInfo file, CancellationToken cancellation)
    {
        try
        {
            await VerifyAsync(store, file, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            // Retention has deleted it since the listing.
            return null;
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            return error.Message;
        }
    }
}
