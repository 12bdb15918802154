using Akka.Persistence.Snapshot;

namespace Akka.Persistence.Replicated;

/// <summary>The snapshot store plugin.</summary>
internal sealed class ReplicatedSnapshotStore : SnapshotStore
{
    // Akka names a plugin's actor after its section.
    private readonly PluginSection _section = new(Context.System, Context.Self.Path.Name);
    private readonly PayloadCodec _codec = PluginSection.CodecOf(Context.System, Context.Self.Path.Name, PluginSection.SnapshotFallback);
    private readonly TurnsById _turns = new();

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        _section.CheckHealthAsync();

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        RunAsync(persistenceId, async snapshots =>
        {
            var found = await snapshots.LoadAsync(criteria, _codec).ConfigureAwait(false);
            if (found is null) await _section.RequireNoOldSnapshotAsync(persistenceId).ConfigureAwait(false);
            return found;
        }, cancellationToken);

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var bytes = _codec.Encode(snapshot);
        return RunAsync(metadata.PersistenceId, snapshots => snapshots.SaveAsync(metadata, bytes), cancellationToken);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        var latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(metadata.PersistenceId, new(metadata.SequenceNr, latest, metadata.SequenceNr), cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        RunAsync(persistenceId, snapshots => snapshots.DeleteAsync(criteria), cancellationToken);

    private Task<T> RunAsync<T>(string id, Func<StoredSnapshots, Task<T>> use, CancellationToken cancellation) => _turns.RunAsync(
        id, async () => await use(new(await _section.PartitionAsync(id).ConfigureAwait(false), id)).ConfigureAwait(false), cancellation);
}
