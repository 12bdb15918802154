using Akka.Persistence.Replicated.Snapshots;
using Akka.Persistence.Snapshot;

namespace Akka.Persistence.Replicated;

/// <summary>The snapshot store plugin.</summary>
internal sealed class ReplicatedSnapshotStore : SnapshotStore
{
    private readonly Store _store = PluginSection.StoreOf(Context.System, Context.Self.Path.Name);
    private readonly PayloadCodec _codec = PluginSection.CodecOf(Context.System, Context.Self.Path.Name, PluginSection.SnapshotFallback);
    private readonly TurnsById _turns = new();

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        _store.CheckHealthAsync();

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _turns.RunAsync(persistenceId, () => Of(persistenceId).LoadAsync(criteria, _codec), cancellationToken);

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var snapshots = Of(metadata.PersistenceId);
        var bytes = _codec.Encode(snapshot);
        return _turns.RunAsync(metadata.PersistenceId, () => snapshots.SaveAsync(metadata, bytes), cancellationToken);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        var latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(metadata.PersistenceId, new(metadata.SequenceNr, latest, metadata.SequenceNr), cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _turns.RunAsync(persistenceId, () => Of(persistenceId).DeleteAsync(criteria), cancellationToken);

    private StoredSnapshots Of(string id) => new(_store.PartitionOf(id), id);
}
