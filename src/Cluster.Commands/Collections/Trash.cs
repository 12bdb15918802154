using System.Buffers.Binary;
using Cluster.Commands.Hashes;
using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Collections;

/// <summary>
/// The subtrees that large removals have cut from the trees of an open collection (C36). The leader frees them in steps.
/// They are kept on a stack, whose pages are linked from the top down.
/// Invariants:
/// I1 Each leaf and branch of the collection is reached from one tree, or from one item of the stack.
/// I2 An entry of a sorted set's table counts only if its tree agrees. The member of any other entry is in a leaf of the trash.
/// I3 A stored collection has a timer with its name exactly while it has trash. That timer is always due.
/// </summary>
internal sealed class Trash(Keyspace keys, Collection collection)
{
    public const int DefaultRemovedAtOnceMax = 4096;

    private const uint None = uint.MaxValue;
    private const int ItemBytes = 1 + sizeof(uint), StackBytesMax = 1000;

    /// <summary>What freeing a page or a member counts against the bytes of a step.</summary>
    private const int FreedBytes = 16;

    private readonly ByteBuffer _key = new();
    private uint _top = None;
    private uint _timer = None;
    private bool _isTimerStored;

    public bool Any => _top != None;

    public bool HidesMembers => Any && HoldsMembers;

    /// <summary>Removed entries must come here even if their leaf stays.</summary>
    public bool HoldsMembers => collection.Type == KeyType.SortedSet;

    private PageSet Pages => collection.Pages;

    /// <summary>Whether a range of that many entries is left to the trash. A hash uses its timer for its fields.</summary>
    public bool Takes(long count) => count + Pages.Freed > keys.RemovedAtOnceMax && collection.Type != KeyType.Hash;

    public bool Hides(scoped Entry member) => HidesMembers && !IsInTree(member);

    /// <param name="height">0 for a leaf.</param>
    public void Add(uint page, int height)
    {
        if (!Any || Pages.Get(_top).Length >= StackBytesMax)
        {
            var above = Pages.Allocate();
            Append(above, _top);
            _top = above.Number;
        }

        var top = Pages.Get(_top);
        top.Append((byte)height);
        Append(top, page);
        Pages.Changed(top);
    }

    public void AddEntries(ReadOnlySpan<byte> entries)
    {
        var leaf = Pages.Allocate();
        leaf.Append(entries);
        Add(leaf.Number, height: 0);
    }

    /// <summary>Stops after the page with which it has done that much.</summary>
    public void Free(long bytes)
    {
        for (; Any && bytes > 0; bytes -= FreedBytes)
        {
            var (number, height) = Take();
            var page = Pages.Get(number).Span;
            for (int offset = 0; offset < page.Length;)
            {
                var entry = new Entry(Pages, page, offset);
                offset = entry.End;
                if (height > 0) Add(entry.PageNumber, height - 1);
                else bytes -= FreeEntry(entry);
            }

            if (height > 0) Branch.Free(Pages, number);
            else Pages.Free(number);
        }
    }

    public bool HasTimer(ReadOnlySpan<byte> page) => _timer != None && page.SequenceEqual(Pages.KeyOf(_timer).Span);

    public void Renamed() => (_isTimerStored, collection.IsChanged) = (false, true);

    public void Load(ReadOnlySpan<byte> head, ref int at) =>
        (_top, _timer, _isTimerStored) = ((uint)Varint.Read(head, ref at), (uint)Varint.Read(head, ref at), true);

    /// <summary>Before the pages are staged.</summary>
    public void Settle()
    {
        if (Any == (_timer != None)) return;
        if (!Any) Pages.Free(_timer);
        (_timer, _isTimerStored) = (Any ? Pages.Allocate().Number : None, false);
    }

    /// <summary>After the pages are staged.</summary>
    public void StageTimer()
    {
        if (Any && !_isTimerStored) FieldTimers.Put(keys, Pages.KeyOf(_timer), collection.Key.Span, at: 1);
        _isTimerStored = true;
    }

    public void Save(ByteBuffer head)
    {
        head.AppendVarint(_top);
        head.AppendVarint(_timer);
    }

    public void Reset()
    {
        _top = _timer = None;
        _key.Reset();
    }

    private static void Append(Page to, uint number) => BinaryPrimitives.WriteUInt32LittleEndian(to.Reserve(sizeof(uint)), number);

    private bool IsInTree(scoped Entry member) =>
        collection.Tree.TryFind(SortedSet.KeyOf(SortedSet.ScoreOf(member), member.Key, _key), out _);

    private (uint Page, int Height) Take()
    {
        var top = Pages.Get(_top);
        var item = (BinaryPrimitives.ReadUInt32LittleEndian(top.Span[^sizeof(uint)..]), top.Span[^ItemBytes]);
        top.Truncate(top.Length - ItemBytes);
        Pages.Changed(top);
        if (top.Length > sizeof(uint)) return item;
        _top = BinaryPrimitives.ReadUInt32LittleEndian(top.Span);
        Pages.Free(top.Number);
        return item;
    }

    /// <summary>Returns what it counts. A member may have been added again.</summary>
    private int FreeEntry(scoped Entry entry)
    {
        entry.FreeValue();
        if (!HoldsMembers) return entry.HasOwnPage ? FreedBytes : 0;
        var member = new SortedSet.Element(entry.Key).Member;
        if (collection.Table.TryFindStored(member, out var stored) && !IsInTree(stored)) collection.Table.Remove(member);
        return FreedBytes + entry.Key.Length;
    }
}
