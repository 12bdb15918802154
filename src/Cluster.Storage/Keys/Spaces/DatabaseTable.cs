using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pending;

namespace Cluster.Storage.Keys.Spaces;

/// <summary>
/// Says which space has the keys of each database (docs/design/databases.md). Its entries are keys, so they are committed, truncated,
/// merged and restored with the others. Unless a member says otherwise, it includes pending records and is for the store's owner.
/// It keeps C50 and C51.
/// </summary>
internal sealed class DatabaseTable(KeyState state)
{
    /// <summary>The databases that every release knows.</summary>
    public const int Usual = 16;

    /// <summary>It leaves half of the low spaces to flushes.</summary>
    public const int CountMax = 128;

    /// <summary>The database of a space that a flush has abandoned, or that is not in use.</summary>
    public const int None = 255;

    private readonly ushort[] _spaces = new ushort[CountMax];
    private readonly Lsn[] _changedAt = new Lsn[CountMax];
    private readonly SpaceKeys _keys = new();

    /// <summary>The <see cref="PendingOverlay.TableChanges"/> for which the arrays hold.</summary>
    private long _version = -1;

    public RetiredSpaces Retired { get; } = new(state);

    public bool HasAbandonedKeys => NextAbandoned(0) is not null;

    private ReadOnlySpan<ushort> Spaces
    {
        get
        {
            if (_version != state.Overlay.TableChanges)
                Load();
            return _spaces;
        }
    }

    /// <summary>That of a database without an entry. Earlier releases may have given any low space to one of the usual ones.</summary>
    public static int FirstSpaceOf(int database) => database < Usual ? database : SpaceKeys.LowSpaces + database;

    /// <summary>What an operation on the stored key records as its database.</summary>
    public static byte LabelOf(ReadOnlySpan<byte> key, ReadOnlySpan<ushort> spaces) =>
        SpaceKeys.IsHidden(key) ? default : DatabaseIn(spaces, SpaceKeys.SpaceOf(key));

    public byte LabelOf(ReadOnlySpan<byte> key) => LabelOf(key, Spaces);

    /// <summary>The space of each database once these operations are appended.</summary>
    public void SpacesAfter(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, Span<ushort> spaces)
    {
        Spaces.CopyTo(spaces);
        foreach (ref readonly var operation in operations)
        {
            if (DatabaseEntry.Of(source, operation) is { } entry)
                spaces[entry.Database] = (ushort)entry.Space;
        }
    }

    public int SpaceOf(int database) => Spaces[database];

    /// <param name="pending">The uncommitted record that has assigned the space, or none. A reply must wait for it (R7).</param>
    public int SpaceOf(int database, out Lsn pending)
    {
        var space = Spaces[database];
        pending = _changedAt[database] > state.CommitLsn ? _changedAt[database] : Lsn.None;
        return space;
    }

    /// <summary>Any thread.</summary>
    public int CommittedSpaceOf(int database) => DatabaseEntry.SpaceIn(state.FindCommitted(DatabaseEntry.HashOf(database)), database);

    public int DatabaseOf(int space) => DatabaseIn(Spaces, space);

    /// <summary>The stored key. Valid until the next call of this or <see cref="CommittedKeyOf"/>.</summary>
    public ReadOnlySpan<byte> KeyOf(int database, ReadOnlySpan<byte> name) => _keys.Of(SpaceOf(database), name);

    public ReadOnlySpan<byte> CommittedKeyOf(int database, ReadOnlySpan<byte> name) => _keys.Of(CommittedSpaceOf(database), name);

    /// <summary>Identifies a name in a database across swaps and flushes: it is a hash with the database in place of the space.</summary>
    public KeyHash IdOf(int database, ReadOnlySpan<byte> name) => state.Hash(name).InSpace(database);

    public KeyHash IdOf(in KeyHash stored) => stored.InSpace(DatabaseOf(stored.Space));

    public KeyLookup Find(int database, ReadOnlySpan<byte> name) => Find(IdOf(database, name));

    public KeyLookup Find(in KeyHash id)
    {
        var lookup = state.Find(id.InSpace(SpaceOf(id.Space, out var pending)));
        return pending > lookup.PendingLsn && !id.IsHidden ? lookup with { PendingLsn = pending } : lookup;
    }

    /// <summary>The first space from that one on that has committed keys and no database.</summary>
    public int? NextAbandoned(int from)
    {
        foreach (var directory in state.Directory.Spaces)
        {
            if (directory.Count > 0 && directory.Number >= from && DatabaseOf(directory.Number) == None)
                return directory.Number;
        }

        return null;
    }

    /// <summary>Finds an empty space for a flush of the database; null if there is none. Visits every pending operation.</summary>
    /// <param name="isAlone">No other database has keys.</param>
    public int? EmptySpaceFor(int database, out bool isAlone)
    {
        Span<bool> taken = stackalloc bool[SpaceKeys.Spaces];
        taken.Clear();
        foreach (var directory in state.Directory.Spaces)
            taken[directory.Number] = directory.Count > 0;
        state.Overlay.MarkWrittenSpaces(taken);
        isAlone = true;
        for (var other = 0; other < CountMax; other++)
        {
            if (other == database)
                continue;
            isAlone &= !taken[SpaceOf(other)];
            taken[SpaceOf(other)] = true;
        }

        for (var space = 0; space < SpaceKeys.LowSpaces; space++)
        {
            if (!taken[space] && !Retired.Contains(space))
                return space;
        }

        return null;
    }

    private static byte DatabaseIn(ReadOnlySpan<ushort> spaces, int space) =>
        (byte)(spaces.IndexOf((ushort)space) is >= 0 and var database ? database : None);

    private void Load()
    {
        for (var database = 0; database < CountMax; database++)
        {
            var entry = state.Find(DatabaseEntry.HashOf(database));
            (_spaces[database], _changedAt[database]) = ((ushort)DatabaseEntry.SpaceIn(entry, database), entry.PendingLsn);
        }

        _version = state.Overlay.TableChanges;
    }
}
