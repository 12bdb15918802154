using System.Collections.Immutable;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Snapshot;

namespace Cluster.Actors.Persistence;

/// <summary>
/// A journal as Akka.NET knew it up to 1.5.41. Later versions also hand over a token that ends with the circuit breaker's time limit. It is not
/// heeded: a record that is on its way to the disk cannot be called back, and whoever asked has been told of the time-out.
/// </summary>
public abstract class JournalPlugin : AsyncWriteJournal
{
    public abstract Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr);

    public sealed override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr);

    protected abstract Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages);

    protected sealed override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        WriteMessagesAsync(messages);

    protected abstract Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr);

    protected sealed override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        DeleteMessagesToAsync(persistenceId, toSequenceNr);
}

/// <summary>A snapshot store as Akka.NET knew it up to 1.5.41; see <see cref="JournalPlugin"/>.</summary>
public abstract class SnapshotStorePlugin : SnapshotStore
{
    protected abstract Task<SelectedSnapshot> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria);

    protected sealed override Task<SelectedSnapshot> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        LoadAsync(persistenceId, criteria);

    protected abstract Task SaveAsync(SnapshotMetadata metadata, object snapshot);

    protected sealed override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) => SaveAsync(metadata, snapshot);

    protected abstract Task DeleteAsync(SnapshotMetadata metadata);

    protected sealed override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) => DeleteAsync(metadata);

    protected abstract Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria);

    protected sealed override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        DeleteAsync(persistenceId, criteria);
}
