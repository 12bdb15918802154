using System.Collections.Concurrent;
using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

internal sealed record ArchiveVerifyOptions
{
    public RetryPolicy Retries { get; init; } = new();

    /// <summary>Without an identity, only the hashes of encrypted objects are checked.</summary>
    public IReadOnlyList<AgeIdentity> Identities { get; init; } = [];

    /// <summary>If false, only hashes are checked, even for unencrypted objects.</summary>
    public bool Decode { get; init; } = true;

    /// <summary>Archiving progress from a source other than the leases, obtained before verification started.</summary>
    public IReadOnlyList<ArchiveHead> Heads { get; init; } = [];

    /// <summary>The number of objects read concurrently.</summary>
    public int Parallel { get; init; } = 4;

    /// <summary>Receives the bytes read and the total after each object. One call at a time, on any thread.</summary>
    public Action<long, long>? Progress { get; init; }
}

/// <param name="Findings">Empty for a sound archive.</param>
/// <param name="Shards">The chains of the usable objects.</param>
/// <param name="Objects">The number of objects checked.</param>
/// <param name="Bytes">The stored bytes read.</param>
/// <param name="HashesOnly">The number of objects that were not decoded.</param>
internal sealed record ArchiveVerification(
    IReadOnlyList<ArchiveFinding> Findings, IReadOnlyList<ShardChains> Shards, int Objects, long Bytes, int HashesOnly)
{
    /// <summary>No expected object is missing or modified.</summary>
    public bool IsSound => Findings.All(static finding => finding.IsNotice);
}

/// <summary>
/// Verifies an archive without changing it: every file hash, the digest chain, and all content that can be decoded. Anything that it does
/// not report can be restored. The archive may be in use.
/// </summary>
internal static class ArchiveVerifier
{
    private const int ListingsMax = 5;

    public static async Task<ArchiveVerification> VerifyAsync(
        IObjectStore store, ArchiveRoot root, ArchiveVerifyOptions options, CancellationToken cancellation = default)
    {
        var check = new ObjectCheck(store, root, options);
        var found = new ConcurrentDictionary<string, List<ArchiveFinding>>(StringComparer.Ordinal);
        ArchiveCatalog? catalog = null;
        for (var round = 1; ; round++)
        {
            catalog = await ArchiveCatalog.ReadAsync(store, root, options.Retries, catalog, cancellation).ConfigureAwait(false);
            await CheckAsync(check, [.. catalog.Objects.Where(value => catalog.IsUsable(value) && !found.ContainsKey(value.Name))], found,
                options, cancellation).ConfigureAwait(false);

            // An object that vanished after the listing was merged or expired. A new listing shows its replacement.
            if (round == ListingsMax
                || !catalog.Objects.Any(value => found.TryGetValue(value.Name,
                out var findings) && findings.Exists(static finding => finding.Kind == ArchiveFindingKind.Missing)))
                break;
        }

        catalog.Expect(options.Heads);
        var hashes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var file in catalog.Objects.SelectMany(static value => value.Files))
            hashes.TryAdd(file.Sha256, file.Name);
        var notices = new List<ArchiveFinding>();
        foreach (var value in catalog.Objects)
        {
            foreach (var finding in found.GetValueOrDefault(value.Name) ?? [])
            {
                // An object that merely cannot be decrypted still counts as present.
                if (finding.IsNotice)
                    notices.Add(finding);
                else
                    catalog.Report(Explain(finding, check.HashOf(finding.Name), hashes), value);
            }
        }

        List<ArchiveFinding> findings = [.. catalog.Findings, .. notices, .. catalog.ChainFindings()];
        List<ShardChains> shards = [.. catalog.Shards.Select(catalog.Chains)];
        var locked = notices.Where(static item => item.Kind == ArchiveFindingKind.Locked).Select(static item => item.Name).ToHashSet();
        foreach (var shard in shards.Where(shard => catalog.History?.IsReplaced(shard.Shard) != true))
        {
            if (shard.Newest?.Objects.FirstOrDefault(value => value.Files.Any(file => locked.Contains(file.Name))) is not { } needed)
                continue;
            var text =
                $"its latest state needs {needed.Name}, which no identity can decrypt: add the earlier --identity, "
                + "or run `cluster archive snapshot`";
            findings.Add(new(ArchiveFindingKind.NewestLocked, ArchiveNames.Shard(shard.Shard), text));
        }

        return new ArchiveVerification(findings, shards, catalog.Objects.Count, check.Bytes, check.HashesOnly);
    }

    private static async Task CheckAsync(
        ObjectCheck check, List<ArchiveObject> objects, ConcurrentDictionary<string, List<ArchiveFinding>> found,
        ArchiveVerifyOptions options, CancellationToken cancellation)
    {
        var total = check.Bytes + ArchiveObject.BytesOf(objects);
        var reporting = new Lock();
        await Parallel.ForEachAsync(
            objects,
            new ParallelOptions { MaxDegreeOfParallelism = options.Parallel, CancellationToken = cancellation },
            async (value, token) =>
            {
                found[value.Name] = await check.RunAsync(value, token).ConfigureAwait(false);
                lock (reporting)
                    options.Progress?.Invoke(check.Bytes, total);
            }).ConfigureAwait(false);
    }

    /// <summary>Points out when a file has another file's content, which means that it was swapped or overwritten.</summary>
    private static ArchiveFinding Explain(ArchiveFinding finding, string? hash, Dictionary<string, string> hashes) =>
        finding.Kind == ArchiveFindingKind.Changed && hash is not null && hashes.TryGetValue(hash, out var other) && other != finding.Name
            ? finding with { Text = $"{finding.Text}; it has the content of {other}" }
            : finding;
}
