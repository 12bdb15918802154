namespace Cluster.Persistence.Log;

/// <summary>A stored event or snapshot. The payload is opaque to the log.</summary>
/// <param name="Ticks">UTC.</param>
/// <param name="Writer">The id of the actor incarnation that wrote the event; empty for snapshots.</param>
/// <param name="Manifest">Set by an event adapter; usually empty.</param>
/// <param name="PayloadManifest">Identifies the payload's type to its serializer.</param>
internal sealed record EntryContent(
    long SequenceNr, long Ticks, int Serializer, string Writer, string Manifest, string PayloadManifest, ReadOnlyMemory<byte> Payload)
{
    public IReadOnlyList<string> Tags { get; init; } = [];
}

/// <summary>Entries of one persistence id that are stored atomically.</summary>
internal sealed record EntryBatch(string PersistenceId, IReadOnlyList<EntryContent> Entries)
{
    /// <summary>Whether it must continue its history, as events must. A snapshot may repeat a sequence number.</summary>
    public bool IsFenced { get; init; }
}
