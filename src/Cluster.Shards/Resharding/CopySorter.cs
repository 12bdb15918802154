using System.Buffers;
using System.Buffers.Binary;
using Cluster.Commands.Execution;
using Cluster.Commands.Notes;
using Cluster.Shards.Execution.Sessions;
using Cluster.Shards.Wire;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Shards.Resharding;

/// <summary>The copy cannot go on, but a new attempt may succeed.</summary>
internal sealed class CopyBrokenException(string message) : Exception(message)
{
    /// <summary>Only the attempt has failed. The next one may keep what the children have.</summary>
    public bool KeepsCopy { get; init; }
}

/// <summary>
/// Turns the parents' key operations into those of the children, for one attempt (docs/design/moves.md#the-copy).
/// A page does not name its key, so it follows the last head that had its owner. A page whose owner has no head is garbage.
/// </summary>
/// <param name="map">With the move under way.</param>
/// <param name="partBytes">A child's operations are cut into parts of about this size.</param>
internal sealed class CopySorter(ShardMap map, bool isForced, int partBytes) : IChildWrites
{
    /// <summary>An owner's count holds its first shard above these bits, because owners are unique only within a shard.</summary>
    private const int CountBits = 20;

    private const int OwnerOffset = 2, PageOwnerOffset = 8;

    private readonly Dictionary<PageOwner, (short Child, byte Database)> _owners = [];
    private readonly Dictionary<int, List<ArrayBufferWriter<byte>>> _parts = [];
    private readonly Dictionary<int, int[]> _childrenOf = [];
    private readonly SpaceKeys _keys = new();

    /// <summary>The children may have pages of owners that this attempt has not met yet.</summary>
    public bool IsResumed { get; set; }

    private SystemKeyMove System => field ??= new SystemKeyMove(map, this);

    /// <summary>Takes the body of a <see cref="MoveRead"/>.</summary>
    public void Add(int parent, ReadOnlySpan<byte> groups, bool isLog)
    {
        while (!groups.IsEmpty)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(groups);
            if (length == MoveRead.Broken) throw new CopyBrokenException($"shard {parent} was flushed, or has released its log");
            var group = groups.Slice(sizeof(int), length);
            groups = groups[(sizeof(int) + length)..];
            for (var rest = group; TryTake(ref rest, out var operation);) NoteHead(parent, operation);
            if (IsResumed && isLog && MayRenameApart(group))
                throw new CopyBrokenException("a client has changed a large value together with a key that would be in another shard");
            for (var rest = group; TryTake(ref rest, out var operation);) Add(parent, operation, isLog);
        }
    }

    /// <summary>Deletes the system keys that a scan of that child has found. A flush spares them.</summary>
    public void Wipe(int child, ReadOnlySpan<byte> scanned)
    {
        for (var rest = scanned[sizeof(int)..]; TryTake(ref rest, out var operation);)
            if (!IsOfMove(operation.Key)) Delete(child, operation.Key);
    }

    /// <summary>The parts for each child since the last call.</summary>
    public (int Child, List<ArrayBufferWriter<byte>> Parts)[] Take()
    {
        (int, List<ArrayBufferWriter<byte>>)[] taken = [.. _parts.Select(static of => (of.Key, of.Value))];
        _parts.Clear();
        return taken;
    }

    public void Put(int child, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0, byte tag = 0) =>
        Write(child, KeyOperationKind.Put, key, value, expiresAt, tag);

    public void Delete(int child, ReadOnlySpan<byte> key) => Write(child, KeyOperationKind.Delete, key, default, 0, 0);

    /// <summary>Adds the operations of a part, as ranges of it.</summary>
    public static void ListOperations(ReadOnlySpan<byte> part, List<KeyOperation> to)
    {
        for (int at = 0; at < part.Length;)
        {
            if (!KeyOperationView.TryParse(part[at..], out var one)) throw new WireFormatException("a move's operation is malformed");
            at += one.Length;
            int valueAt = at - one.Value.Length;
            to.Add(new(one.Kind, valueAt - one.Key.Length, one.Key.Length, valueAt, one.Value.Length, one.ExpiresAt, one.Tag));
        }
    }

    private static bool TryTake(ref ReadOnlySpan<byte> rest, out KeyOperationView operation)
    {
        operation = default;
        if (rest.IsEmpty) return false;
        if (!KeyOperationView.TryParse(rest, out operation))
            throw new MoveRefusedException("a stored key is malformed: run `cluster verify`");
        rest = rest[operation.Length..];
        return true;
    }

    private static PageOwner Renumbered(int parent, ReadOnlySpan<byte> stored) =>
        PageOwner.Read(stored) is var owner && owner.Number >> CountBits == 0
            ? owner with { Number = owner.Number | ((uint)(parent + 1) << CountBits) }
            : owner;

    private static bool IsOfMove(ReadOnlySpan<byte> key) => key.SequenceEqual(MoveMark.Key) || key.SequenceEqual(CopyPositions.Key);

    private static bool IsHead(in KeyOperationView operation) =>
        KeyTags.HasPages(operation.Tag) && operation.Database != DatabaseTable.None;

    private int ChildOf(in KeyOperationView operation) => map.Finished.ShardOf(operation.Database, SpaceKeys.NameOf(operation.Key));

    /// <summary>The pages of its head would stay behind in another child.</summary>
    private bool MayRenameApart(ReadOnlySpan<byte> record)
    {
        var (hasHead, isApart, first) = (false, false, (int?)null);
        while (TryTake(ref record, out var operation))
        {
            if (PageKey.Is(operation.Key) || SystemKeys.Contains(operation.Key) || operation.Database == DatabaseTable.None) continue;
            hasHead |= IsHead(operation);
            isApart |= (first ??= ChildOf(operation)) != ChildOf(operation);
        }

        return hasHead && isApart;
    }

    private void NoteHead(int parent, in KeyOperationView operation)
    {
        if (!IsHead(operation)) return;
        var (owner, child) = (Renumbered(parent, operation.Value[OwnerOffset..]), ChildOf(operation));
        if (_owners.TryGetValue(owner, out var before) && before.Child != child)
        {
            const string Renamed = "a client has renamed or moved a large value to a key that would be in another shard";
            throw isForced ? new CopyBrokenException(Renamed) : new MoveRefusedException(MoveDriver.Objecting(Renamed));
        }

        _owners[owner] = ((short)child, (byte)operation.Database);
    }

    private void Add(int parent, in KeyOperationView operation, bool isLog)
    {
        var key = operation.Key;
        if (RecordNote.IsKey(key)) return;
        if (PageKey.Is(key))
        {
            AddPage(parent, operation, isLog);
        }
        else if (SystemKeys.Contains(key))
        {
            if (!IsOfMove(key)) System.Change(parent, key, operation.Value, operation.Kind == KeyOperationKind.Put);
        }
        else if (operation.Database != DatabaseTable.None)
        {
            var stored = _keys.Of(DatabaseTable.FirstSpaceOf(operation.Database), SpaceKeys.NameOf(key));
            var value = Write(ChildOf(operation), operation, stored);
            if (IsHead(operation)) Renumbered(parent, value[OwnerOffset..]).Write(value[OwnerOffset..]);
        }
    }

    private void AddPage(int parent, in KeyOperationView operation, bool isLog)
    {
        var stored = operation.Key;
        if (PageOwner.Read(stored[PageOwnerOffset..]) is { Lsn: 0 } reserved)
        {
            if (reserved == DatabaseEntry.Owner && isLog)
                throw new CopyBrokenException($"a database of shard {parent} was flushed or swapped");
            if (reserved != DatabaseEntry.Owner && reserved != LongReplies.Owner && reserved != RecordNote.Owner)
                System.Change(parent, stored, operation.Value, operation.Kind == KeyOperationKind.Put);
            return;
        }

        var owner = Renumbered(parent, stored[PageOwnerOffset..]);
        var key = new PageKey(owner, BinaryPrimitives.ReadUInt32LittleEndian(stored[^sizeof(uint)..]));
        if (!_owners.TryGetValue(owner, out var home))
        {
            if (IsResumed && isLog) Withdraw(parent, operation, owner, key.Span);
            return;
        }

        var value = Write(home.Child, operation, key.Span);
        if (operation.HasExpiry) SpaceKeys.WriteHeader(DatabaseTable.FirstSpaceOf(home.Database), value); // A timer names its key.
        if (!PageKey.IsMarker(stored) || value.IsEmpty) return;
        // The child sweeps the pages that it has got.
        owner.Write(value);
        _owners.Remove(owner);
    }

    /// <summary>M35: any child may have an older copy of the page. If the owner lives, the scan brings the page again.</summary>
    private void Withdraw(int parent, in KeyOperationView operation, PageOwner owner, scoped ReadOnlySpan<byte> key)
    {
        if (!_childrenOf.TryGetValue(parent, out int[]? children)) _childrenOf[parent] = children = [.. map.ChildrenOf(parent)];
        foreach (int child in children)
        {
            if (!PageKey.IsMarker(key)) Write(child, KeyOperationKind.Delete, key, default, 0, 0);
            else if (operation.Kind == KeyOperationKind.Put) owner.Write(Write(child, operation, key));
        }
    }

    private Span<byte> Write(int child, in KeyOperationView like, scoped ReadOnlySpan<byte> key) =>
        Write(child, like.Kind, key, like.Value, like.ExpiresAt, like.Tag);

    /// <summary>Returns the written value.</summary>
    private Span<byte> Write(
        int child, KeyOperationKind kind, scoped ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt, byte tag)
    {
        int length = (int)KeyOperationWriter.Length(key.Length, value.Length, expiresAt);
        if (!_parts.TryGetValue(child, out var parts)) _parts[child] = parts = [new()];
        if (parts[^1].WrittenCount > 0 && parts[^1].WrittenCount + length > partBytes) parts.Add(new());
        var to = parts[^1].GetSpan(length)[..length];
        parts[^1].Advance(KeyOperationWriter.Write(to, kind, key, value, expiresAt, tag));
        return to[^value.Length..];
    }
}
