namespace Cluster.Storage.Snapshots;

/// <summary>
/// A position in the snapshot stream. File 0 is the manifest and file n is its nth file. The position after the last file is the end.
/// </summary>
internal readonly record struct SnapshotPosition(int File, long Offset) : IComparable<SnapshotPosition>
{
    public static readonly SnapshotPosition Start;

    public static bool operator <(SnapshotPosition left, SnapshotPosition right) => left.CompareTo(right) < 0;

    public static bool operator >(SnapshotPosition left, SnapshotPosition right) => left.CompareTo(right) > 0;

    public int CompareTo(SnapshotPosition other) => File != other.File ? File.CompareTo(other.File) : Offset.CompareTo(other.Offset);

    public override string ToString() => FormattableString.Invariant($"{File}:{Offset}");
}
