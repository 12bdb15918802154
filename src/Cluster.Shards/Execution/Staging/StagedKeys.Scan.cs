namespace Cluster.Shards.Execution.Staging;

// The database's keys in the shard, with the staged writes. The order and the cursors are those of SCAN.
internal sealed partial class StagedKeys
{
    private readonly ByteBuffer _name = new();

    public long CountKeys()
    {
        SeeAllPending();
        long count = _view == KeyView.Newest ? _store.CountWithPending(_space) : _store.CountIn(_space);
        foreach (ref readonly var operation in Writes.Operations)
        {
            Keyspace.Spend();
            var hash = _store.HashOf(Writes.KeyOf(operation));
            if (hash.IsHidden || hash.Space != _space) continue;
            var stored = _view == KeyView.Newest ? _store.Find(hash) : _store.FindCommitted(hash);
            count += (operation.Kind == KeyOperationKind.Put ? 1 : 0) - (stored.Found ? 1 : 0);
        }

        return count;
    }

    public ulong RandomCursor() => CursorAt((uint)Random.NextInt64());

    public ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false)
    {
        SeeAllPending();
        Keyspace.Spend(10 + count);
        var given = ScanCursor.Of(cursor);
        uint from = given.Epoch == ScanReader.EpochOf(_store) ? given.Position : 0, next;
        do names.Clear();
        while (!TryAddStoredNames(from, count, type, names, deletesExpired, out next));

        foreach (var (_, index) in Writes.InScanOrder(from, unchecked(next - 1)))
        {
            ref readonly var operation = ref Writes.Operations[index];
            if (operation.Kind != KeyOperationKind.Put || (type is not null && type != KeyTags.TypeOf(operation.Tag))) continue;
            Keyspace.Spend();
            bool hasExpired = operation.ExpiresAt != 0 && operation.ExpiresAt <= ClusterTime;
            if (Writes.Hashes[index].Space == _space && !hasExpired) AddName(Writes.KeyOf(operation), names);
        }

        _name.Reset();
        return next == 0 ? 0 : CursorAt(next);
    }

    /// <summary>A worker holds the shard, so it takes only the bucket whose names are on disk.</summary>
    ulong IStagedKeys.ScanSystemKeys(ulong cursor, int bytesMax, ByteBuffer names)
    {
        const int StepsOfName = 20, StepsAim = 20_000;
        SeeAllPending();
        var (given, found, steps) = (ScanCursor.Of(cursor), new List<ValueLocation>(), 0);
        ulong from = cursor == CursorAt(given.Position) ? (ulong)given.Position << 32 : 0, next = from;
        do
        {
            var (bucket, before) = (next, names.Length);
            found.Clear();
            do next = _store.ScanSystemKeys(next, found);
            while ((next >> 32) % ScanCursor.PositionStep != 0);
            steps += 1 + found.Count;
            foreach (var location in found)
            {
                if (location.ValueLength(0) > bytesMax) continue;
                if (ReadName(location) != ValueReadOutcome.Copied)
                {
                    if (bucket == from && _view != KeyView.Frozen) throw new CommandInterruptedException();
                    names.Truncate(before);
                    return bucket == from
                        ? throw new CommandLimitException("TRYAGAIN a merge has moved a key")
                        : CursorAt((uint)(bucket >> 32));
                }

                AddName(_name.Span, names);
                steps += StepsOfName;
            }
        }
        while (next != 0 && steps < StepsAim && _view != KeyView.Frozen);

        return next == 0 ? 0 : CursorAt((uint)(next >> 32));
    }

    private static void AddName(ReadOnlySpan<byte> key, ByteBuffer names)
    {
        var name = SpaceKeys.NameOf(key);
        names.AppendVarint(name.Length);
        names.Append(name);
    }

    private ulong CursorAt(uint position) => new ScanCursor(position, ScanReader.EpochOf(_store), Shard).Value;

    private void SeeAllPending()
    {
        if (_view == KeyView.Newest) Seen = Lsn.Max(Seen, _store.LastPendingLsn);
        HasReadWrites |= !Writes.Operations.IsEmpty;
    }

    /// <summary>Returns false if a merge has moved a key meanwhile.</summary>
    private bool TryAddStoredNames(uint from, int count, KeyType? type, ByteBuffer names, bool deletesExpired, out uint next)
    {
        foreach (var location in StoredLocations(from, count, out next))
        {
            if (type is not null && type != KeyTags.TypeOf(location.Tag)) continue;
            var outcome = ReadName(location);
            if (outcome is ValueReadOutcome.NotInMemory or ValueReadOutcome.Gone)
            {
                if (_view != KeyView.Frozen) throw new CommandInterruptedException();
                Checkpoint();
                return false;
            }

            if (Writes.TryFind(_store.HashOf(_name.Span), out _)) continue;
            if (outcome == ValueReadOutcome.Copied) AddName(_name.Span, names);
            else if (deletesExpired) Lookup(_name.Span);
        }

        return true;
    }

    private List<ValueLocation> StoredLocations(uint from, int count, out uint next)
    {
        var locations = new List<ValueLocation>();
        if (_view == KeyView.Frozen)
        {
            ulong cursor = _store.ScanCommitted((ulong)from << 32, count, locations, _space);
            while ((cursor >> 32) % ScanCursor.PositionStep != 0) cursor = _store.ScanCommitted(cursor, 0, locations, _space);
            next = (uint)(cursor >> 32);
            return locations;
        }

        using var page = _store.TakeScanPage(from, count, withPending: _view == KeyView.Newest, ScanCursor.PositionStep, _space);
        foreach (var key in page.InOrder()) locations.Add(key.Location);
        next = page.Next;
        return locations;
    }

    private ValueReadOutcome ReadName(ValueLocation location)
    {
        for (int room = 256; ;)
        {
            Keyspace.Spend(20 + room / 128);
            _name.Clear();
            var outcome = _view == KeyView.Frozen
                ? _store.ReadKey(location, _name.Reserve(room), out int length, ClusterTime)
                : _store.ReadKeyFromMemory(location, _name.Reserve(room), out length, ClusterTime);
            _name.Truncate(length);
            if (length <= room) return outcome;
            room = length;
        }
    }
}
