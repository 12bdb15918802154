using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Shards.Sources;

/// <summary>A table as a list names it.</summary>
/// <param name="columns">Empty for a collection, and for an item that has no rows.</param>
internal class ListedTable(string name, byte[] columns)
{
    public string Name => name;

    public void WriteTo(ByteBuffer to) => ChangeItem.Write(to, ChangeCode.Table, Encoding.UTF8.GetBytes(name), columns);
}

/// <summary>A place in a list, to which a rollback returns.</summary>
/// <param name="TableAt">The offset of the last table before it, or 0.</param>
internal readonly record struct ListMark(int Length, int TableAt, bool HasGivenUp);

/// <summary>
/// Collects the changes of one commit (docs/formats/change-list.md). One thread at a time.
/// Invariant: for each table that the commit changes, the list has all of its changes, or says that it lacks some.
/// </summary>
internal sealed class ChangeList : IDisposable
{
    public const byte Version = 1;

    /// <summary>A list is the value of one key. This leaves room for the names of unlisted tables.</summary>
    public const int BytesMax = (64 << 20) - (256 << 10);

    /// <summary>The growing buffer, and the copies that are made on the way to the log.</summary>
    private const int MemoryFactor = 4;

    private readonly ByteBuffer _items = new();
    private readonly MemoryLease _memory = new(MemoryBudget.OfProcess);

    /// <summary>The tables that lose their changes if the list has given up when it is finished.</summary>
    private readonly HashSet<string> _changed = [];

    /// <summary>No rollback takes these back, which at worst costs a needless copy.</summary>
    private readonly Dictionary<string, FlushCause> _unlisted = [];
    private FlushCause? _flush, _givenUp;
    private ListedTable? _table;
    private int _tableAt;

    public ListMark Mark => new(_items.Length, _tableAt, HasGivenUp);

    public ReadOnlySpan<byte> Items => _items.Span;

    /// <summary>It only notes which tables change, until a rollback to a mark from before.</summary>
    public bool HasGivenUp => _givenUp is not null;

    /// <summary>Null if the lists do not fit into one.</summary>
    /// <param name="commits">What <see cref="Finish"/> has returned for each.</param>
    public static byte[]? Join(List<byte[]> commits)
    {
        if (commits is [var only]) return only;
        if (commits.Sum(static list => list.Length - 1L) > BytesMax) return null;
        var joined = new ByteBuffer();
        joined.Append(Version);
        foreach (byte[] list in commits) joined.Append(list.AsSpan(1));
        return joined.Span.ToArray();
    }

    public void BeginTransaction()
    {
        _table = null;
        if (!HasGivenUp) ChangeItem.Write(_items, ChangeCode.Begin);
    }

    public void Add(ListedTable table, ChangeCode code, ReadOnlySpan<byte> first = default, ReadOnlySpan<byte> second = default)
    {
        long bytes = (long)_items.Length + first.Length + second.Length;
        if (!HasGivenUp && (bytes > BytesMax || !_memory.TryCover(MemoryFactor * bytes))) GiveUp(FlushCause.TooLarge);
        if (HasGivenUp)
        {
            _changed.Add(table.Name);
            return;
        }

        if (table != _table)
        {
            _table = table;
            _tableAt = _items.Length;
            _changed.Add(table.Name);
            table.WriteTo(_items);
        }

        ChangeItem.Write(_items, code, first, second);
    }

    /// <summary>The table changes in a way that the list does not have.</summary>
    public void Unlist(string table, FlushCause cause) => _unlisted.TryAdd(table, cause);

    /// <summary>Any table may change in a way that the list does not have.</summary>
    public void UnlistAll(FlushCause cause) => _flush ??= cause;

    /// <summary>The finished list will have no changes. Only the slots that follow one of their tables need a copy for that.</summary>
    public void GiveUp(FlushCause cause) => _givenUp ??= cause;

    public void RollBack(ListMark mark)
    {
        if (!mark.HasGivenUp) _givenUp = null;
        if (mark.Length >= _items.Length) return;
        _items.Truncate(mark.Length);
        _tableAt = mark.TableAt;
        _table = null;
    }

    /// <summary>The list as it is stored. Afterwards this one is empty.</summary>
    public byte[] Finish()
    {
        if (_givenUp is { } givenUp)
        {
            foreach (string table in _changed) Unlist(table, givenUp);
            DropItems();
        }

        foreach (var (table, cause) in _unlisted)
            ChangeItem.Write(_items, ChangeCode.Unlisted, Encoding.UTF8.GetBytes(table), [(byte)cause]);
        if (_items.Length > KeyOperationFormat.ValueBytesMax - 1024) UnlistAll(FlushCause.TooLarge);
        if (_flush is { } flush)
        {
            _items.Clear();
            ChangeItem.Write(_items, ChangeCode.Flush, second: [(byte)flush]);
        }

        byte[] list = [Version, .. _items.Span];
        Clear();
        return list;
    }

    public void Clear()
    {
        DropItems();
        _unlisted.Clear();
        _flush = _givenUp = null;
    }

    public void Dispose() => Clear();

    private void DropItems()
    {
        _items.Reset();
        _memory.Dispose();
        _changed.Clear();
        _table = null;
        _tableAt = 0;
    }
}
