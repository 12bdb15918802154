using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Lz4;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>Reads and verifies one shard's records from a stored object, in constant memory.</summary>
internal static class RangeReader
{
    /// <param name="value">A segment or a tail.</param>
    /// <param name="range">One of its ranges.</param>
    /// <param name="identities">Needed if it is encrypted.</param>
    /// <param name="retries">Applies to interrupted transfers.</param>
    /// <param name="begin">Creates the visitor. Called for each attempt, which restarts at the first record.</param>
    /// <exception cref="ArchiveException">The content does not match its side object.</exception>
    public static async Task ReadAsync(
        IObjectStore store,
        ArchiveRoot root,
        ArchiveObject value,
        ArchiveRange range,
        IReadOnlyList<AgeIdentity> identities,
        RetryPolicy retries,
        Func<ArchivedRecordVisitor> begin,
        CancellationToken cancellation = default)
    {
        try
        {
            await retries.RunAsync(async attempt =>
            {
                var download = await InlineContent.OpenAsync(store, root.Path, value.Files[0], retries, cancellation).ConfigureAwait(false);
                await using (download.ConfigureAwait(false))
                    await Task.Run(() => Read(download.Content, value, range, identities, begin(), cancellation), cancellation)
                        .ConfigureAwait(false);
                return attempt;
            }, cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            throw new ArchiveException(value.Files[0].Name, "it does not exist", error);
        }
    }

    /// <summary>Reads from stored content that is already open. Blocks.</summary>
    internal static void Read(
        Stream stored, ArchiveObject value, ArchiveRange range, IReadOnlyList<AgeIdentity> identities, ArchivedRecordVisitor visitor,
        CancellationToken cancellation)
    {
        try
        {
            ReadDecoded(stored, value, range, identities, visitor, cancellation);
        }
        catch (Exception error) when (error is Lz4Exception || error is AgeException { Problem: not AgeProblem.NoMatch })
        {
            throw new ArchiveException(value.Name, error.Message, error);
        }
    }

    private static void ReadDecoded(
        Stream stored, ArchiveObject value, ArchiveRange range, IReadOnlyList<AgeIdentity> identities, ArchivedRecordVisitor visitor,
        CancellationToken cancellation)
    {
        using var decoded = ArchiveContent.Decode(stored, value.Encoding, identities);
        var waste = new byte[64 << 10];
        for (var left = range.Offset; left > 0;)
        {
            cancellation.ThrowIfCancellationRequested();
            var count = decoded.Plain.Read(waste, 0, (int)Math.Min(left, waste.Length));
            if (count == 0)
                throw new ArchiveException(value.Name, FormattableString.Invariant($"its content ends before offset {range.Offset}"));
            left -= count;
        }

        var found = RangeScan.Read(
            decoded.Plain, range.Bytes, range.Last, value.ClusterId, range.Offset, value.Name, range.Marks.Select(static mark => mark.Lsn),
            (in RecordView record) =>
        {
            cancellation.ThrowIfCancellationRequested();
            visitor(record);
        });
        if (!RangeScan.IsSame(found, range))
            throw new ArchiveException(value.Name, $"its records of {ArchiveNames.Shard(range.Shard)} do not match its side object");
    }
}
