using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Archive.Moves;

/// <summary>A shard's <see cref="MoveMark"/> as a side object lists it. So no record is read to choose the shards.</summary>
/// <param name="Lsn">The record that has the mark, or the last record of a snapshot.</param>
/// <param name="Time">That record's timestamp, µs.</param>
/// <param name="Move">0 in a snapshot, whose mark may be of any earlier record.</param>
internal readonly record struct ArchivedPhase(Lsn Lsn, long Time, MovePhase Phase, int Move)
{
    /// <summary>The shard has all its keys.</summary>
    public bool IsFilled => IsPastCopy(Phase);

    public static bool IsPastCopy(MovePhase phase) => phase is not (MovePhase.None or MovePhase.Filling);

    /// <summary>Null if the record writes no mark.</summary>
    public static ArchivedPhase? Of(in RecordView record)
    {
        if (record.Kind != RecordKind.Keys)
            return null;
        ArchivedPhase? found = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (operation.Kind != KeyOperationKind.Put || !operation.Key.SequenceEqual(MoveMark.Key))
                continue;
            var mark = MoveMark.Read(operation.Value);
            found = new ArchivedPhase(record.Lsn, record.Timestamp, mark.Phase, mark.Move);
        }

        return found;
    }
}
