using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Reading;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Names;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// Counts and lists the keys of the selected database with the staged writes, in the order and with the cursors of SCAN. The result depends
/// on every key, so the command's reply waits for all pending records.
/// </summary>
internal sealed class StagedScan(StagedKeys keys, ShardStore store)
{
    private readonly ByteBuffer _name = new();

    /// <summary>Names that were read ahead. Each counts as read when one is listed, so that a cold scan does not look warm.</summary>
    private int _namesAhead;

    public long CountKeys()
    {
        keys.SeeAllPending();
        long count = keys.View == KeyView.Newest ? store.CountWithPending(keys.Space) : store.CountIn(keys.Space);
        foreach (ref readonly var operation in keys.Writes.Operations)
        {
            keys.Keyspace.Spend();
            var hash = store.HashOf(keys.Writes.KeyOf(operation));
            if (hash.IsHidden || hash.Space != keys.Space) continue;
            var stored = keys.View == KeyView.Newest ? store.Find(hash) : store.FindCommitted(hash);
            count += (operation.Kind == KeyOperationKind.Put ? 1 : 0) - (stored.Found ? 1 : 0);
        }

        return count;
    }

    /// <inheritdoc cref="IStagedKeys.TryPickKey"/>
    public bool TryPickKey(ByteBuffer name)
    {
        keys.SeeAllPending();
        long staged = keys.Writes.Operations.Length;
        if (keys.Random.NextInt64(staged + store.CountIn(keys.Space)) < staged && TryPickStaged(name)) return true;
        while (true)
        {
            var stored = new RandomKeys(
                store.Directory.Space(keys.Space), keys.View == KeyView.Newest ? store.Pending : null, keys.Space, keys.ClusterTime,
                keys.Random, hash => keys.Writes.TryFind(hash, out _));
            var picked = stored.Pick();
            keys.Keyspace.Spend(1 + stored.Steps / 8);
            if (picked is not { } key) return TryPickStaged(name);
            if (ReadName(key.Location) == ValueReadOutcome.Copied) break;
            if (keys.View != KeyView.Frozen) throw new CommandInterruptedException();
            keys.Checkpoint(); // A merge has moved the key.
        }

        name.Append(SpaceKeys.NameOf(_name.Span));
        _name.Reset();
        return true;
    }

    public ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired)
    {
        keys.SeeAllPending();
        keys.Keyspace.Spend(10 + count);
        var given = ScanCursor.Of(cursor);
        uint from = given.Epoch == ScanReader.EpochOf(store) ? given.Position : 0, next;
        do names.Clear();
        while (!TryAddStoredNames(from, count, type, names, deletesExpired, out next));

        foreach (var (_, index) in keys.Writes.InScanOrder(from, unchecked(next - 1)))
        {
            ref readonly var operation = ref keys.Writes.Operations[index];
            if (operation.Kind != KeyOperationKind.Put || (type is not null && type != KeyTags.TypeOf(operation.Tag))) continue;
            keys.Keyspace.Spend();
            bool hasExpired = operation.ExpiresAt != 0 && operation.ExpiresAt <= keys.ClusterTime;
            if (keys.Writes.Hashes[index].Space == keys.Space && !hasExpired) AddName(keys.Writes.KeyOf(operation), names);
        }

        _name.Reset();
        return next == 0 ? 0 : CursorAt(next);
    }

    /// <summary>A worker may hold the shard, so it takes only the bucket whose names are on disk.</summary>
    public ulong ScanSystemKeys(ulong cursor, int bytesMax, ByteBuffer names)
    {
        const int StepsOfName = 20, StepsAim = 20_000;
        keys.SeeAllPending();
        var (given, found, steps) = (ScanCursor.Of(cursor), new List<ValueLocation>(), 0);
        ulong from = cursor == CursorAt(given.Position) ? (ulong)given.Position << 32 : 0, next = from;
        do
        {
            var (bucket, before) = (next, names.Length);
            found.Clear();
            do next = store.ScanSystemKeys(next, found);
            while ((next >> 32) % ScanCursor.PositionStep != 0);
            steps += 1 + found.Count;
            foreach (var location in found)
            {
                if (location.ValueLength(0) > bytesMax) continue;
                if (ReadName(location) != ValueReadOutcome.Copied)
                {
                    if (bucket == from && keys.View != KeyView.Frozen) throw new CommandInterruptedException();
                    names.Truncate(before);
                    return bucket == from
                        ? throw new CommandLimitException("TRYAGAIN a merge has moved a key")
                        : CursorAt((uint)(bucket >> 32));
                }

                AddName(_name.Span, names);
                steps += StepsOfName;
            }
        }
        while (next != 0 && steps < StepsAim && keys.View != KeyView.Frozen);

        return next == 0 ? 0 : CursorAt((uint)(next >> 32));
    }

    private static void AddName(ReadOnlySpan<byte> key, ByteBuffer names)
    {
        var name = SpaceKeys.NameOf(key);
        names.AppendVarint(name.Length);
        names.Append(name);
    }

    private bool TryPickStaged(ByteBuffer name)
    {
        var operations = keys.Writes.Operations;
        for (int left = operations.Length, index = keys.Random.Next(left); left > 0; left--, index = (index + 1) % operations.Length)
        {
            keys.Keyspace.Spend();
            ref readonly var operation = ref operations[index];
            bool isLive = operation.Kind == KeyOperationKind.Put && (operation.ExpiresAt == 0 || operation.ExpiresAt > keys.ClusterTime);
            if (!isLive || keys.Writes.Hashes[index].IsHidden || keys.Writes.Hashes[index].Space != keys.Space) continue;
            name.Append(SpaceKeys.NameOf(keys.Writes.KeyOf(operation)));
            return true;
        }

        return false;
    }

    private ulong CursorAt(uint position) => new ScanCursor(position, ScanReader.EpochOf(store), keys.Shard).Value;

    /// <summary>Returns false if a merge has moved a key meanwhile.</summary>
    private bool TryAddStoredNames(uint from, int count, KeyType? type, ByteBuffer names, bool deletesExpired, out uint next)
    {
        const int StepsOfRead = 20;
        using var page = store.TakeScanPage(from, count, withPending: keys.View == KeyView.Newest, ScanCursor.PositionStep, keys.Space);
        next = page.Next;
        var found = page.InOrder();
        for (int i = 0; i < found.Length; i++)
        {
            ref readonly var key = ref found[i];
            bool hasExpired = key.IsExpired(keys.ClusterTime);
            if (type is not null && type != KeyTags.TypeOf(key.Location.Tag)) continue;
            if ((hasExpired && !deletesExpired) || keys.Writes.TryFind(key.Hash, out _)) continue;
            int before = page.NamesRead;
            if (page.ReadName(i, mayBlock: keys.View == KeyView.Frozen, out var name) != ValueReadOutcome.Copied)
            {
                if (keys.View != KeyView.Frozen) throw new CommandInterruptedException();
                keys.Checkpoint();
                return false;
            }

            _namesAhead += page.NamesRead - before;
            bool wasRead = _namesAhead > 0;
            if (wasRead) _namesAhead--;
            if (wasRead && NameTable.HasRoom) keys.Beside?.NoteNameRead();
            keys.Keyspace.Spend((wasRead ? StepsOfRead : 1) + name.Length / 128);
            if (hasExpired) keys.Lookup(name);
            else AddName(name, names);
        }

        return true;
    }

    private ValueReadOutcome ReadName(ValueLocation location)
    {
        for (int room = 256; ;)
        {
            keys.Keyspace.Spend(20 + room / 128);
            _name.Clear();
            var outcome = keys.View == KeyView.Frozen
                ? store.ReadKey(location, _name.Reserve(room), out int length, keys.ClusterTime)
                : store.ReadKeyFromMemory(location, _name.Reserve(room), out length, keys.ClusterTime);
            _name.Truncate(length);
            if (length <= room) return outcome;
            room = length;
        }
    }
}
