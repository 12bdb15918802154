using System.Security.Cryptography;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Time;

namespace Cluster.Archive.Restore;

/// <summary>
/// Fills a shard with the changes of some keys only. It streams the archive, so nothing else reaches the disk. The result has other LSNs
/// and is fit only for reading those keys. One caller at a time.
/// Invariant: every change of a wanted name, of the table of databases, and of the pages that such a name ever had is applied in order.
/// A page may precede the head that names its owner. So a run that learns of an owner is followed by one that knows all of them.
/// </summary>
internal sealed class KeySieve(RestoreOptions options, Func<ReadOnlySpan<byte>, bool> wants, ShardFeed feed)
{
    /// <summary>Where the owner of its pages lies in a head.</summary>
    private const int OwnerOffset = 2;

    private const long Stamp = 1;
    private static readonly Term Term = new(1);

    private readonly HashSet<PageOwner> _owners = [DatabaseEntry.Owner];
    private RestoringShard _shard = null!;
    private byte[] _source = [];
    private bool _isPartial;

    /// <exception cref="ArchiveException">The named object is missing or damaged. A plan without it can be run immediately.</exception>
    public async Task RunAsync(ShardRestorePlan plan, Lsn through, Action<ArchiveObject> done, CancellationToken cancellation)
    {
        do
        {
            feed.Discard();
            (_shard, _isPartial) = (feed.Opened(cancellation), false);
            if (plan.Start.Start is { } snapshot)
            {
                await Task.Run(() => Read(snapshot, cancellation), cancellation).ConfigureAwait(false);
                done(snapshot);
            }

            var last = plan.Start.StartMark.Lsn;
            foreach (var step in plan.Steps)
            {
                var end = Lsn.Min(step.Through, through);
                await RangeReader.ReadAsync(
                    options.Store, options.Root, step.Object, step.Range, options.Identities, options.Retries, () => Visit, cancellation)
                    .ConfigureAwait(false);
                done(step.Object);

                // A transfer that is repeated begins with the first record again.
                void Visit(in RecordView record)
                {
                    if (record.Lsn != last.Next || record.Lsn > end)
                        return;
                    Take(record);
                    last = record.Lsn;
                }
            }

            if (last < through)
                throw new ArchiveException(ArchiveNames.Shard(feed.Shard), $"its records end at LSN {last}, expected {through}");
        }
        while (_isPartial);

        _shard.Commit();
    }

    private void Read(ArchiveObject snapshot, CancellationToken cancellation)
    {
        using var content = new SnapshotParts(
            part => (Download(snapshot.Files[part], cancellation), null), snapshot, options.Identities, cancellation);
        new SnapshotScan(content, snapshot) { Change = Take, Record = Take, Clock = TakeClock }.Run();
    }

    private MemoryStream Download(ArchiveFile file, CancellationToken cancellation)
    {
        var bytes = new MemoryStream((int)file.Bytes);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        try
        {
            ObjectTransfer.CopyAsync(options.Store, options.Root.Path + file.Name, bytes, hash, file.Bytes, options.Retries, cancellation)
                .GetAwaiter().GetResult();
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            throw new ArchiveException(file.Name, "it does not exist", error);
        }

        bytes.Position = 0;
        return Convert.ToHexStringLower(hash.GetHashAndReset()) is var found && found == file.Sha256
            ? bytes
            : throw new ArchiveException(file.Name, $"its SHA-256 is {found}, expected {file.Sha256}");
    }

    private void Take(in RecordView record)
    {
        if (record.Kind == RecordKind.Clock)
            TakeClock(ClockRecord.Read(record.Payload));
        if (record.Kind == RecordKind.FlushKeys)
        {
            while (_shard.Store.AppendFlushKeys(Term, Stamp, session: default) is { Appended: false } refused)
                MakeRoom(refused.Refusal);
        }

        if (record.Kind != RecordKind.Keys)
            return;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
            Take(operation.Kind, operation.Key, operation.Value, operation.ExpiresAt, operation.Tag);
    }

    private void TakeClock(ClockRecord clock) => _shard.Store.AppendClock(Term, Stamp, clock);

    private void Take(KeyOperationKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt, byte tag)
    {
        var isWanted = PageKey.Is(key) ? _owners.Contains(PageKey.OwnerOf(PageKey.Hash(key)))
            : SpaceKeys.IsHidden(key) ? key.SequenceEqual(MoveMark.Key) || wants(key)
            : wants(SpaceKeys.NameOf(key));
        if (!isWanted)
            return;
        _isPartial |= tag >= KeyOperationFormat.FirstTagWithPages && _owners.Add(PageOwner.Read(value[OwnerOffset..]));
        if (_isPartial)
            return;
        if (_source.Length < key.Length + value.Length)
            _source = new byte[key.Length + value.Length];
        key.CopyTo(_source);
        value.CopyTo(_source.AsSpan(key.Length));
        ReadOnlySpan<KeyOperation> operation = [new(kind, 0, key.Length, key.Length, value.Length, expiresAt, tag)];
        while (_shard.Store.AppendKeys(Term, Stamp, session: default, _source, operation) is { Appended: false } refused)
            MakeRoom(refused.Refusal);
    }

    /// <summary>Records are committed only now, because a flush for each would write far more than they hold.</summary>
    private void MakeRoom(AppendRefusal refusal)
    {
        _shard.Commit();
        if (refusal != AppendRefusal.PendingFull)
            _shard.Wait(refusal);
    }
}
