using System.Buffers;
using Cluster.Archive.Upload;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Archive.Restore;

/// <summary>
/// Answers a repair's query from the archived segments and tails, as another replica would. It needs no chain and takes any branch, because
/// the repair has its own proof (S28).
/// </summary>
/// <param name="lacking">If not null, the only records of the query's range that are needed.</param>
internal sealed class ArchivedCopies(int shard, RepairQuery query, SortedSet<Lsn>? lacking)
{
    private readonly ArrayBufferWriter<byte> _answer = new();
    private readonly HashSet<(int Branch, Lsn Lsn)> _taken = [];

    public async Task<RepairAnswer> ReadAsync(UploadContext archive, IReadOnlyList<AgeIdentity> identities, CancellationToken cancellation)
    {
        var sides = new SideReader(archive.Store, archive.Root.Path, archive.Retries);
        // Tails first: one is deleted only after the segment with its records is stored.
        var listed = await sides.ListAsync("tails/", cancellation).ConfigureAwait(false);
        var own = await sides.ListAsync(ArchiveNames.Shard(shard) + "/", cancellation).ConfigureAwait(false);
        listed.AddRange(own.Where(name => SideReader.SegmentOf(name) is { } segment && IsWanted(segment.First, segment.Last)));
        var names = listed.Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side);
        Exception? failure = null;
        foreach (var value in await sides.ReadAsync(names, listed, cancellation).ConfigureAwait(false))
        {
            if (value.Ranges.FirstOrDefault(one => one.Shard == shard && IsWanted(one.First, one.Last)) is not { } range)
                continue;
            try
            {
                await RangeReader.ReadAsync(
                    archive.Store, archive.Root, value, range, identities, archive.Retries,
                    () => (in RecordView record) => Take(range.Branch, record), cancellation).ConfigureAwait(false);
            }
            catch (Exception error) when (error is ArchiveException or AgeException)
            {
                failure = error; // Another object may have the same records.
            }
        }

        return _taken.Count > 0 || failure is null ? new RepairAnswer(query, Lsn.None, Lsn.None, _answer.WrittenMemory) : throw failure;
    }

    private bool IsWanted(Lsn first, Lsn last) => _answer.WrittenCount < query.BytesMax && first <= query.Last && last >= query.First
        && (lacking is null || (first == last ? lacking.Contains(first) : lacking.Any(lsn => first <= lsn && lsn <= last)));

    private void Take(int branch, in RecordView record)
    {
        if (!IsWanted(record.Lsn, record.Lsn) || !_taken.Add((branch, record.Lsn)))
            return;
        var whole = new Copy(record.Lsn, record.Bytes.ToArray(), true);
        foreach (var copy in query.Kind == RepairQueryKind.Records ? [whole] : whole.Operations())
            copy.AddTo(_answer);
    }
}
