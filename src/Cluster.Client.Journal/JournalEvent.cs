namespace Cluster.Client;

/// <summary>A persisted event, after the journal's event adapters.</summary>
/// <param name="Timestamp">When it was persisted. An event of the copy has it too.</param>
public sealed record JournalEvent<T>(string PersistenceId, long SequenceNr, T Event, IReadOnlyList<string> Tags, DateTimeOffset Timestamp);
