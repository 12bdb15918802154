namespace Cluster.Persistence;

/// <summary>Another actor with the same persistence id has stored events since this one recovered. The write is not stored.</summary>
public sealed class StaleWriterException(string persistenceId, long sequenceNr, long highest) : Exception(
    $"Event {sequenceNr} of {persistenceId} is not stored: another actor with that persistence id has stored events up to {highest}.");
