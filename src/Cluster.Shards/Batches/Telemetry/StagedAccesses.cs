using System.Runtime.InteropServices;
using Cluster.Commands.Table;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Store;

namespace Cluster.Shards.Batches.Telemetry;

/// <summary>
/// The keys that one evaluation has looked up. It may start again (C17) or run on a worker, so they count only once it has succeeded.
/// One thread at a time.
/// </summary>
internal sealed class StagedAccesses(ShardStore store)
{
    /// <summary>A script's further keys are counted, but not touched.</summary>
    private const int KeysMax = 128 << 10;

    /// <summary>A command may look its keys up several times. That is noticed among this many.</summary>
    private const int RepeatsMax = 8;

    private readonly List<(KeyHash Hash, KeyAccess Kind, bool Found)> _keys = [];
    private readonly List<(KeyHash Hash, KeyHeat Heat)> _restored = [];
    private KeyAccess _kind;
    private int _commandStart;
    private long _hits, _misses;

    public KeyTraffic Traffic { get; set; } = new();

    /// <summary>CLIENT NO-TOUCH.</summary>
    public bool NoTouch { get; set; }

    public long Expired { get; set; }

    public long ExpiredFields { get; set; }

    public void BeginCommand(KeyAccess kind) =>
        (_kind, _commandStart) = (NoTouch && kind != KeyAccess.Touch ? kind & ~KeyAccess.Touches : kind, _keys.Count);

    /// <summary>Returns true for a new miss.</summary>
    public bool Note(in KeyHash hash, int database, ReadOnlySpan<byte> key, bool found)
    {
        if (_kind == KeyAccess.None || hash.IsHidden) return false;
        foreach (ref readonly var earlier in CollectionsMarshal.AsSpan(_keys)[Math.Max(_commandStart, _keys.Count - RepeatsMax)..])
            if (earlier.Hash == hash) return false;
        if (_keys.Count == KeysMax) _keys.RemoveAt(_commandStart = KeysMax - 1);
        _keys.Add((hash, _kind, found));
        if ((_kind & KeyAccess.Touches) != 0) Traffic.Hot.Note(database, SpaceKeys.NameOf(key));
        if ((_kind & KeyAccess.Counts) == 0) return false;
        (found ? ref _hits : ref _misses)++;
        return !found;
    }

    /// <summary>For a command of a run (C21), which looks nothing up if the one before it has left the collection open.</summary>
    public void NoteReuse(int database, ReadOnlySpan<byte> name)
    {
        if (_keys.Count == _commandStart && _keys is [.., var last]) Note(last.Hash, database, name, found: true);
    }

    /// <summary>For a GET, which is not staged. On the shard's actor.</summary>
    public void NoteGet(CommandBatch batch, int index, in KeyHash hash, bool found)
    {
        if (hash.IsHidden || index < batch.Progress.CountedGets) return;
        batch.Progress.CountedGets = index + 1;
        Traffic.Count(found ? 1 : 0, found ? 0 : 1);
        if (batch.NoTouch) return;
        if (found) store.Directory.Touch(hash);
        Traffic.Hot.Note(batch[index].Database, batch.Key(index));
    }

    /// <summary>A write counts from its commit on.</summary>
    public KeyHeat HeatOf(in KeyHash hash) => store.Directory.MarkOf(hash) is { } mark ? store.Directory.Access.HeatOf(mark) : KeyHeat.New;

    public void Restore(in KeyHash hash, KeyHeat heat) => _restored.Add((hash, heat));

    /// <summary>On the shard's actor.</summary>
    /// <param name="hasRecord">Its commit touches the keys that were written.</param>
    public void Apply(bool hasRecord)
    {
        Traffic.Count(_hits, _misses);
        Traffic.Expired += Expired;
        Traffic.ExpiredFields += ExpiredFields;
        var needed = hasRecord ? KeyAccess.Read : KeyAccess.Touches;
        foreach (ref readonly var key in CollectionsMarshal.AsSpan(_keys))
            if (key.Found && (key.Kind & needed) == needed) store.Directory.Touch(key.Hash);
        foreach (var (hash, heat) in _restored) store.SetPendingHeat(hash, heat);
    }

    public void Clear()
    {
        _keys.Clear();
        _restored.Clear();
        if (_keys.Capacity > 1024) _keys.Capacity = _restored.Capacity = 0;
        (_kind, _commandStart, _hits, _misses, Expired, ExpiredFields) = (KeyAccess.None, 0, 0, 0, 0, 0);
    }
}
