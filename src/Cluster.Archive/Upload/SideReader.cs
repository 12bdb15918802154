using System.Collections.Concurrent;
using System.Globalization;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Log.Segments;

namespace Cluster.Archive.Upload;

/// <summary>Reads side objects by name for the archiver. They are immutable, so each is read once and cached.</summary>
/// <param name="spoiled">They are left out of the listings.</param>
internal sealed class SideReader(IObjectStore store, string root, RetryPolicy retries, SpoiledFiles? spoiled = null)
{
    private const int ReadsAtOnce = 16;

    private readonly ConcurrentDictionary<string, ArchiveObject> _known = new(StringComparer.Ordinal);

    /// <summary>Names below the root. The cache forgets the objects that are gone.</summary>
    public async Task<List<string>> ListAsync(string prefix, CancellationToken cancellation)
    {
        var names = new List<string>();
        await foreach (var item in store.ListAsync(root + prefix, cancellation).ConfigureAwait(false))
        {
            if (spoiled?.Has(item) != true)
                names.Add(item.Name[root.Length..]);
        }

        foreach (var gone in _known.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Except(names))
            _known.TryRemove(gone, out _);
        return names;
    }

    /// <summary>
    /// Omits objects that were deleted, are unreadable, or whose content is not listed. Their records then count as missing.
    /// </summary>
    /// <param name="sideNames">A subset of the listing.</param>
    /// <param name="listed">The full listing, including content files.</param>
    public async Task<List<ArchiveObject>> ReadAsync(IEnumerable<string> sideNames, IEnumerable<string> listed,
        CancellationToken cancellation)
    {
        var there = listed.ToHashSet(StringComparer.Ordinal);
        var found = await ReadAsync(sideNames, cancellation).ConfigureAwait(false);
        found.RemoveAll(value => !value.SeparateFiles.All(file => there.Contains(file.Name)));
        return found;
    }

    private async Task<List<ArchiveObject>> ReadAsync(IEnumerable<string> sideNames, CancellationToken cancellation)
    {
        var found = new ConcurrentQueue<ArchiveObject>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = ReadsAtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(sideNames, options, async (name, token) =>
        {
            if (!_known.TryGetValue(name, out var value) && (value = await ReadOneAsync(name, token).ConfigureAwait(false)) is not null)
                _known[name] = value;
            if (value is not null)
                found.Enqueue(value);
        }).ConfigureAwait(false);
        return [.. found];
    }

    /// <summary>The range in the name of an archived segment or its side object; null for other names.</summary>
    public static SegmentName? SegmentOf(string name) =>
        SegmentName.TryParse(string.Join('.', name[(name.LastIndexOf('/') + 1)..].Split('.').Take(2)), out var found) ? found : null;

    /// <summary>Parses the last LSN from the name of a shard's object; null for other names.</summary>
    public static Lsn? LastOf(string name)
    {
        var file = name.AsSpan(name.LastIndexOf('/') + 1);
        var isSegment = file.StartsWith(SegmentName.Prefix, StringComparison.Ordinal) && file.Length > 37;
        var digits = isSegment ? file.Slice(21, 16) : name.Contains("/snapshots/", StringComparison.Ordinal) && file.Length > 16
            ? file[..16]
            : default;
        return long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var last) ? new Lsn(last) : null;
    }

    /// <summary>Null if it was deleted or is unreadable. Bypasses the cache.</summary>
    public async Task<ArchiveObject?> ReadOneAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return ArchiveObjectCodec.Decode(
                await ObjectTransfer.ReadAsync(store, root + name, SealedJson.BytesMax, retries, cancellation).ConfigureAwait(false), name);
        }
        catch (ArchiveException)
        {
            return null;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.NotFound)
        {
            return null;
        }
    }
}
