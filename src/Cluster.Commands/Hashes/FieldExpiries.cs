using System.Buffers.Binary;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Hashes;

/// <summary>
/// The expiry times of an open hash's fields, in µs of cluster time (docs/design/field-expiry.md). Fields expire together, by one change
/// of the head. They are <i>hidden</i> then, and are removed in steps.
/// Invariants:
/// I1 Both trees hold the same fields, and the table stores each of them.
/// I2 The hidden fields are those whose time is at most the horizon.
/// I3 A stored hash has a timer exactly if the trees are not empty. It is due when there are fields to hide or to remove.
/// </summary>
internal sealed class FieldExpiries
{
    /// <summary>A client's command removes this many at most from a table with pages, because each may need the disk.</summary>
    private const int RemovedInPassingMax = 2;

    private readonly Keyspace _keys;
    private readonly Collection _hash;
    private readonly ByteBuffer _key = new();
    private long _horizon;
    private (long First, long Last)? _visible;
    private uint? _timer;

    /// <summary>The time in the stored timer; 0 if that must be written.</summary>
    private long _timerAt;

    public FieldExpiries(Keyspace keys, Collection hash) => (_keys, _hash) = (keys, hash);

    /// <summary>Whether a visible field has a time.</summary>
    public bool Any => Stored > Hidden;

    /// <summary>When the next field expires; 0 if none will.</summary>
    public long Next => Visible.First;

    public long Hidden { get; private set; }

    /// <summary>The fields with a time, hidden ones included.</summary>
    public long Stored { get; private set; }

    public bool IsDue => Any && Next <= _keys.Staged.ClusterTime;

    private Tree ByTime => _hash.TreeAt(1);

    private Tree ByField => _hash.TreeAt(2);

    private (long First, long Last) Visible => _visible ??= Any ? (TimeAt(Hidden), TimeAt(Stored - 1)) : default;

    private long DueAt => Hidden > 0 ? _horizon : Next;

    /// <summary>The time of a field that the table has; 0 for never.</summary>
    public long Of(scoped ReadOnlySpan<byte> field) =>
        Stored > 0 && ByField.TryFind(field, out var entry) ? BinaryPrimitives.ReadInt64BigEndian(entry.Value) : 0;

    /// <summary>For a field that the table has. 0 lets it stay, and a time that has come removes it.</summary>
    public void Set(scoped ReadOnlySpan<byte> field, long at)
    {
        if (at == 0 && _hash.Notes.IsOn && Of(field) != 0) _hash.Notes.Begin(NoteCode.HPersist)!.AddFieldExpiry(_keys, field, at);
        Forget(field);
        if (at == 0) return;
        if (at <= _keys.Staged.ClusterTime)
        {
            _hash.Table.Remove(field);
            return;
        }

        // I2: the leader that set the horizon may have had a faster clock.
        var key = KeyOf(Hidden > 0 ? Math.Max(at, _horizon + 1) : at, field);
        _hash.Notes.Begin(NoteCode.HPExpireAt)?.AddFieldExpiry(_keys, field, BinaryPrimitives.ReadInt64BigEndian(key));
        ByTime.Set(key, default);
        ByField.Set(field, key[..sizeof(long)]);
        (Stored, _visible) = (Stored + 1, null);
    }

    public bool Hides(scoped ReadOnlySpan<byte> field) => Hidden > 0 && Of(field) is > 0 and var at && at <= _horizon;

    /// <summary>Drops the field's time. Returns true if it was hidden; the caller must then take it out of the table.</summary>
    public bool Forget(scoped ReadOnlySpan<byte> field)
    {
        long at = Of(field);
        if (at == 0) return false;
        bool isHidden = Hidden > 0 && at <= _horizon;
        ByField.Remove(field);
        ByTime.Remove(KeyOf(at, field));
        Stored--;
        if (isHidden) Hidden--;
        else _visible = null;
        return isHidden;
    }

    /// <summary>The first time from that one on, and its field. 0 if there is none.</summary>
    public long FirstFrom(long at, ByteBuffer field)
    {
        long rank = ByTime.RankOf(KeyOf(at, default), out _);
        if (rank == Stored) return 0;
        CopyField(rank, field);
        return TimeAt(rank);
    }

    /// <summary>Hides the fields whose time has come (C34).</summary>
    public void Expire()
    {
        if (!IsDue) return;
        long before = Hidden;
        _horizon = _keys.Staged.ClusterTime;
        (Hidden, _visible, _hash.IsChanged) = (ByTime.RankOf(KeyOf(_horizon + 1, default), out _), null, true);
        _keys.Staged.NoteExpiredFields(Hidden - before);
        _keys.Notify(KeyEvent.Hash, "hexpired"u8, _hash.Key.Span);
        if (_hash.Table.IsInline || Hidden <= RemovedInPassingMax) RemoveHidden(long.MaxValue);
    }

    /// <summary>Stops after the field that brings the names, with their times, to that many bytes.</summary>
    public void RemoveHidden(long bytes)
    {
        for (var field = _keys.RentBuffer(); Hidden > 0 && bytes > 0; bytes -= sizeof(long) + field.Length)
            _hash.Table.Remove(CopyField(0, field));
    }

    /// <summary>Lets visible fields stay, as many as <see cref="RemoveHidden"/> would take.</summary>
    public void PersistSome(long bytes)
    {
        for (var field = _keys.RentBuffer(); Any && bytes > 0; bytes -= sizeof(long) + field.Length) Forget(CopyField(Hidden, field));
    }

    public bool HasTimer(ReadOnlySpan<byte> page) => _timer is { } timer && page.SequenceEqual(_hash.Pages.KeyOf(timer).Span);

    /// <summary>The timer holds the key's name, so it is written again.</summary>
    public void Renamed() => (_timerAt, _hash.IsChanged) = (0, true);

    public void Load(ReadOnlySpan<byte> state)
    {
        int at = 0;
        (Stored, _timer, Hidden) = (ByTime.Count, (uint)Varint.Read(state, ref at), Varint.Read(state, ref at));
        (_horizon, _visible) = (Varint.Read(state, ref at), (Varint.Read(state, ref at), Varint.Read(state, ref at)));
        _timerAt = DueAt;
        if (at < state.Length) _hash.ExpiresAt = Varint.Read(state, ref at);
    }

    /// <summary>Before the pages are staged.</summary>
    public void Settle(ByteBuffer state)
    {
        if (Stored > 0) _timer ??= _hash.Pages.Allocate().Number;
        else if (_timer is { } unused) _hash.Pages.Free(unused);
        state.Clear();
    }

    /// <summary>After the pages are staged: stages the timer and fills the state. Returns what the head is stored with.</summary>
    public (byte Tag, long ExpiresAt) Save(ByteBuffer state)
    {
        if (_timerAt != DueAt) FieldTimers.Put(_keys, _hash.Pages.KeyOf(_timer!.Value), _hash.Key.Span, DueAt);
        foreach (long number in (ReadOnlySpan<long>)[_timer!.Value, Hidden, Hidden > 0 ? _horizon : 0, Visible.First, Visible.Last])
            state.AppendVarint(number);

        long own = _hash.ExpiresAt;
        if (Stored - Hidden < _hash.Table.Count || (own != 0 && own <= Visible.Last)) return (KeyTags.ExpiringFields, own);
        state.AppendVarint(own);
        return (KeyTags.EndsWithFields, Visible.Last);
    }

    public void Reset()
    {
        (Stored, Hidden, _visible, _timer, _timerAt) = (0, 0, null, null, 0);
        _key.Reset();
    }

    private long TimeAt(long rank) => BinaryPrimitives.ReadInt64BigEndian(ByTime.At(rank).Key);

    private ReadOnlySpan<byte> CopyField(long rank, ByteBuffer to)
    {
        to.Assign(ByTime.At(rank).Key[sizeof(long)..]);
        return to.Span;
    }

    /// <summary>Valid until the next key is built.</summary>
    private ReadOnlySpan<byte> KeyOf(long at, scoped ReadOnlySpan<byte> field)
    {
        _key.Clear();
        BinaryPrimitives.WriteInt64BigEndian(_key.Reserve(sizeof(long)), at);
        _key.Append(field);
        return _key.Span;
    }
}
