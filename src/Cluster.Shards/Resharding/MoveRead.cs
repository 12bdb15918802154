using Cluster.Commands.Keys;
using Cluster.Platform.Threading;
using Cluster.Shards.Wire;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Reads committed keys or records for a move, on a worker, and posts itself back. Its body is a list of groups of key operations, each
/// after its length. A group is a record, or a part of a scan. An operation has its database, as in a record.
/// </summary>
internal sealed class MoveRead : IBlockingWork, IShardEvent, IDisposable
{
    /// <summary>In place of a length: the driver cannot follow the log from here on, and must start again.</summary>
    public const int Broken = -1;

    /// <summary>The size that a scan expects of a key with its value.</summary>
    private const int KeyBytes = 256;

    private readonly ShardStore _store;
    private readonly IShardMailbox? _mailbox;
    private readonly WireWriter _body = new();
    private readonly List<ValueLocation> _found = [];
    private readonly Dictionary<uint, ValuePin> _pins = [];

    private MoveRead(ShardStore store, MoveRequest? request, IShardMailbox? mailbox) =>
        (_store, Request, _mailbox) = (store, request, mailbox);

    /// <summary>Null if it reads the value of the shard's mark.</summary>
    public MoveRequest? Request { get; }

    public ReadOnlyMemory<byte> Body { get; private set; }

    /// <summary>The last record that it has read.</summary>
    public long Through { get; private set; }

    /// <summary>Where the scan goes on.</summary>
    public CopyCursor Cursor { get; private set; }

    public Exception? Failure { get; private set; }

    public static MoveRead OfMark(ShardStore store, ValueLocation location, IShardMailbox mailbox)
    {
        var read = new MoveRead(store, null, mailbox);
        read.Pin(location);
        return read;
    }

    /// <summary>In a turn of the shard, because a scan takes its keys here.</summary>
    public static MoveRead Of(ShardStore store, MoveRequest request, IShardMailbox? mailbox)
    {
        var read = new MoveRead(store, request, mailbox) { Through = request.Lsn };
        if (request.Step == MoveStep.Scan) read.TakeKeys(request);
        if (request.Step == MoveStep.ReadPositions && store.FindCommitted(CopyPositions.Key) is { Found: true } positions)
            read.Pin(positions.Location);
        return read;
    }

    public void Run()
    {
        try
        {
            if (Request is { Step: MoveStep.ReadLog }) ReadLog(Request);
            else ReadKeys();
            Body = Request is not null ? _body.ToArray()
                : KeyOperationView.TryParse(_body.Written[sizeof(int)..], out var mark) ? mark.Value.ToArray()
                : throw new InvalidDataException("the shard's mark is malformed");
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException or InvalidDataException or OutOfMemoryException)
        {
            Failure = e;
        }

        Dispose();
        _mailbox?.Post(this);
    }

    public void Dispose()
    {
        foreach (var pin in _pins.Values) pin.Dispose();
        _pins.Clear();
        _body.Dispose();
    }

    private void TakeKeys(MoveRequest request)
    {
        var (part, keys) = (request.Cursor.Directory, new List<ScannedKey>());
        uint from = request.Cursor.Epoch == _store.ScanEpoch ? request.Cursor.Position : 0;
        var directory = part switch
        {
            CopyCursor.SystemKeys => _store.Directory.SystemKeys,
            CopyCursor.Pages => _store.Directory.Pages,
            _ => _store.Directory.Space(_store.Databases.CommittedSpaceOf(request.Cursor.Database!.Value)),
        };
        long end = directory?.ScanPositions(from, 1 + request.BytesMax / KeyBytes, step: 1, pending: null, keys) ?? ScannedKey.EndPosition;
        keys.Sort(static (left, right) => left.Position.CompareTo(right.Position));
        long bytes = 0;
        for (int i = 0; i < keys.Count && keys[i].Position < end; i++)
        {
            if (bytes > 0 && bytes + keys[i].Location.Length > request.BytesMax && keys[i].Position > keys[i - 1].Position)
                end = keys[i].Position;
            else Pin(keys[i].Location);
            bytes += keys[i].Location.Length;
        }

        Cursor = end == ScannedKey.EndPosition ? new(DirectoryAfter(request.Cursor)) : new(part, (uint)end, _store.ScanEpoch);
    }

    /// <summary>The log brings the keys of a database that is empty now. So a cluster without high ones names none.</summary>
    private int DirectoryAfter(CopyCursor cursor)
    {
        if (cursor.Database is not { } database || database + 1 < Databases.Usual) return cursor.Directory + 1;
        while (++database < Databases.CountMax)
            if (_store.CountIn(_store.Databases.CommittedSpaceOf(database)) > 0) return -database;
        return CopyCursor.SystemKeys;
    }

    private void Pin(ValueLocation location)
    {
        if (!_pins.ContainsKey(location.File)) _pins.Add(location.File, _store.Pin(location)!);
        _found.Add(location);
    }

    /// <summary>A stored operation has the database of its time, which a swap may have changed since.</summary>
    private void ReadKeys()
    {
        int length = _body.PlaceI32(), database = Request?.Cursor.Database ?? 0;
        foreach (var location in _found)
        {
            var stored = _body.GetSpan(location.Length)[..location.Length];
            if (!_pins[location.File].TryRead(location, 0, stored)) throw new InvalidDataException($"the value at {location} is gone");
            stored[KeyOperationFormat.DatabaseOffset] = (byte)database;
            _body.Advance(stored.Length);
        }

        _body.PatchI32(length, _body.Length - sizeof(int));
    }

    private void ReadLog(MoveRequest request)
    {
        using var reader = _store.ReadCommitted(new Lsn(request.Lsn));
        try
        {
            while (_body.Length < request.BytesMax && reader.MoveNext())
            {
                var record = reader.Current;
                if (_body.Length > 0 && record.Length > request.BytesMax) return; // Both might not fit in a message.
                if (record.Kind == RecordKind.FlushKeys) _body.I32(Broken);
                else if (record.Kind == RecordKind.Keys) _body.Bytes(record.Payload);
                Through = record.Lsn.Value;
            }
        }
        catch (LogReleasedException)
        {
            _body.I32(Broken);
        }
    }
}
