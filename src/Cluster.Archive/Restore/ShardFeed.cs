using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Platform.Checksums;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys;
using Cluster.Storage.Log;

namespace Cluster.Archive.Restore;

/// <summary>
/// Advances one shard folder along a chain to a target record, starting empty or at any record of the chain. One caller at a time.
/// Invariants:
/// F1 A record is appended only if the shard's digest matches the object's digest at that point, so both have the same history.
/// F2 If applied data turns out not to match the archive's metadata, the folder is deleted and the shard restarts on another chain.
/// F3 A crash leaves a prefix of the chain. A shard that a snapshot replaces is kept until the snapshot is durable.
/// </summary>
internal sealed class ShardFeed(StorageEnvironment environment, IReadOnlyList<AgeIdentity> identities, string folder, int shard,
    Guid cluster, bool isLasting) : IDisposable
{
    private readonly ShardReplacement _replacement = new(environment, folder);
    private RestoringShard? _open;
    private bool _hadRecords;

    public int Shard => shard;

    /// <summary>The newest restored record, or None.</summary>
    public Lsn Last => _open?.Last ?? Lsn.None;

    /// <summary>It stays true after the shard is closed.</summary>
    public bool HasHadRecords => _hadRecords || !Last.IsNone;

    /// <summary>As a child of a move, it has all its keys.</summary>
    public bool IsFilled => _open is not null && ArchivedPhase.IsPastCopy(MoveMark.PhaseOf(_open.Store.Find(MoveMark.Key)));

    /// <summary>Opens what an earlier run has left. Blocks.</summary>
    public void OpenExisting(CancellationToken cancellation)
    {
        if (_open is not null)
            return;
        _replacement.Recover();
        if (environment.Files.FolderExists(folder))
            _open = RestoringShard.Open(folder, shard, cluster, environment, isLasting, cancellation);
    }

    /// <summary>Opens the shard, so that the new cluster's setup records can be appended.</summary>
    public RestoringShard Opened(CancellationToken cancellation) =>
        _open ??= RestoringShard.Open(folder, shard, cluster, environment, isLasting, cancellation);

    /// <param name="plan">Its chain must reach <paramref name="through"/>.</param>
    /// <param name="through">The last record to restore.</param>
    /// <param name="done">Called for each object that was applied or is no longer needed.</param>
    /// <param name="cancellation">Cancelling keeps the appended records.</param>
    /// <exception cref="ArchiveException">The named object is missing or damaged. A plan without it can be run immediately.</exception>
    public async Task RunAsync(
        LocalCopies copies, ShardRestorePlan plan, Lsn through, Action<ArchiveObject> done, CancellationToken cancellation)
    {
        OpenExisting(cancellation);
        var start = plan.Start.StartMark;
        var isOnChain = _open is { } found && (found.Last > start.Lsn || (found.Last == start.Lsn && found.Store.Digest == start.Digest));
        if (!isOnChain && plan.Start.Start is { } snapshot)
            await Task.Run(() => Replace(copies, snapshot, cancellation), cancellation).ConfigureAwait(false);
        if (plan.Start.Start is { } used)
            done(used);
        var open = Opened(cancellation);
        for (var i = 0; i < plan.Steps.Count; i++)
        {
            var step = plan.Steps[i];
            if (step.Through > open.Last && open.Last < through)
            {
                if (i + 1 < plan.Steps.Count && step.Through < through)
                    copies.Prefetch(plan.Steps[i + 1].Object.Files[0]);
                await RunAsync(copies, open, step, through, cancellation).ConfigureAwait(false);
            }

            done(step.Object);
            environment.CrashPoints.Reached("restore.object-applied");
        }

        if (open.Last < through)
            throw new ArchiveException(ArchiveNames.Shard(shard), $"its records end at LSN {open.Last}, expected {through}");
    }

    /// <summary>Waits until all records are durable.</summary>
    public void Flush() => _open?.Flush();

    /// <summary>Durable when it returns. Blocks.</summary>
    public void Close()
    {
        _hadRecords = HasHadRecords;
        var open = _open;
        _open = null;
        open?.Close();
    }

    /// <summary>Stops without a clean close. The shard can be reopened.</summary>
    public void Dispose()
    {
        _hadRecords = HasHadRecords;
        _open?.Dispose();
        _open = null;
    }

    /// <summary>Deletes the shard (F2), also one that was never opened here.</summary>
    public void Discard()
    {
        Dispose();
        _replacement.Recover();
        _replacement.Discard();
    }

    private async Task RunAsync(LocalCopies copies, RestoringShard open, ChainStep step, Lsn through, CancellationToken cancellation)
    {
        // This verifies the file, so damage is found before anything is appended.
        using var copy = await copies.TakeAsync(step.Object.Files[0], cancellation).ConfigureAwait(false);
        var before = open.Last;
        try
        {
            await Task.Run(
                () =>
                {
                    var joint = new DigestCheck(open, step, through);
                    using var stored = copy.Open();
                    RangeReader.Read(stored, step.Object, step.Range, identities, joint.Take, cancellation);
                    open.Append();
                },
                cancellation).ConfigureAwait(false);
        }
        catch (Exception error) when (error is ArchiveException or InvalidRecordException or DigestMismatchException)
        {
            if (open.Last > before)
                Discard();
            throw error as ArchiveException ?? new ArchiveException(step.Object.Name, error.Message, error);
        }
    }

    /// <summary>Replaces the shard with a snapshot (F3).</summary>
    private void Replace(LocalCopies copies, ArchiveObject snapshot, CancellationToken cancellation)
    {
        new SnapshotUnpacker(environment, _replacement.Staging, cluster).Run(copies, snapshot, identities, cancellation);
        Dispose();
        _replacement.Commit();
    }

    /// <summary>Computes the object's digest up to the shard's last record and compares the two (F1).</summary>
    private sealed class DigestCheck(RestoringShard open, ChainStep step, Lsn through)
    {
        private readonly Lsn _last = open.Last;
        private ulong _digest = step.Range.Marks[0].Digest;

        public void Take(in RecordView record)
        {
            if (record.Lsn <= _last)
            {
                _digest = XxHash64.Compute(record.Bytes, _digest);
                return;
            }

            if (record.Lsn == _last.Next && _digest != open.Store.Digest)
                throw new ArchiveException(step.Object.Name, $"its history up to record {_last} differs from the records already restored");
            if (record.Lsn <= through)
                open.Add(record);
        }
    }
}
