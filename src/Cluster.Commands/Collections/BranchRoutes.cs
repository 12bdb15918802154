using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Cluster.Commands;

/// <summary>
/// The branches of one open <see cref="Tree"/> in decoded form: the children, and the first eight bytes of their lowest keys. A search that
/// these bytes decide does not read the branch's page. It picks one of eight groups and then one of its eight children.
/// Invariant: a route agrees with its page as the open collection has it. So <see cref="Forget"/> must follow every change of that page.
/// </summary>
internal sealed class BranchRoutes(int countMax = BranchRoutes.UsualCountMax)
{
    /// <summary>Under 4 MiB: all branches of about three million elements, and the upper ones of more.</summary>
    public const int UsualCountMax = 4096;

    private const int GroupLength = 8;

    private readonly KeyList<uint> _numbers = new();
    private Summary[] _summaries = new Summary[16];
    private Group[] _groups = new Group[16 * GroupLength];

    /// <summary>While no collection uses them: the <see cref="StoredKey.Version"/> of the head that they agree with, or 0.</summary>
    public long StoredVersion { get; set; }

    public bool Has(uint branch) => _numbers.IndexOf(branch) >= 0;

    /// <summary>Finds the child that may hold the key. Returns false if the branch's page must be searched.</summary>
    public bool TrySelect(PageSet pages, uint branch, ReadOnlySpan<byte> key, out (int Index, uint Page, bool IsLast) child)
    {
        child = default;
        int at = _numbers.IndexOf(branch);
        if (key.Length < sizeof(ulong) || (at < 0 && (at = Add(branch)) < 0)) return false;
        ref var summary = ref _summaries[at];
        if (summary.Children == 0) Decode(pages, pages.Get(branch).Span, at);
        ulong wanted = EntrySearch.PrefixOf(key, 0, key.Length);
        int groups = CountBelow(summary.Bounds, wanted);
        ref var group = ref _groups[at * GroupLength + groups];
        int within = CountBelow(group.Bounds, wanted), index = groups * GroupLength + within;
        child = (index, group.Pages[within], index == summary.Children - 1);
        return child.IsLast || group.Bounds[within] != wanted;
    }

    /// <summary>
    /// Replaces each branch by the likely child for a key that begins with those bytes, or by null if it is not decoded. It reads no page,
    /// and waits for memory twice for all of them.
    /// </summary>
    public void Guess(Span<uint?> branches, ReadOnlySpan<ulong> wanted)
    {
        Span<int> places = stackalloc int[branches.Length];
        for (int i = 0; i < branches.Length; i++)
            if ((places[i] = branches[i] is { } branch ? _numbers.IndexOf(branch) : -1) >= 0) Prefetch(ref _summaries[places[i]]);
        for (int i = 0; i < branches.Length; i++)
        {
            ref int at = ref places[i];
            at = at < 0 || _summaries[at].Children == 0 ? -1 : at * GroupLength + CountBelow(_summaries[at].Bounds, wanted[i]);
            if (at >= 0) Prefetch(ref _groups[at]);
        }

        for (int i = 0; i < branches.Length; i++)
            branches[i] = places[i] < 0 ? null : _groups[places[i]].Pages[CountBelow(_groups[places[i]].Bounds, wanted[i])];
    }

    /// <param name="isFreed">The branch no longer exists. If the routes have no room, they start afresh without it.</param>
    public void Forget(uint branch, bool isFreed)
    {
        if (isFreed && _numbers.Count == countMax) Clear();
        else if (_numbers.IndexOf(branch) is >= 0 and var at) _summaries[at].Children = 0;
    }

    public void Clear() => _numbers.Clear();

    /// <summary>An address that the garbage collector has just made stale does no harm here.</summary>
    private static unsafe void Prefetch<T>(ref T value) where T : unmanaged
    {
        if (!Sse.IsSupported) return;
        byte* start = (byte*)Unsafe.AsPointer(ref value);
        Sse.Prefetch0(start);
        Sse.Prefetch0(start + sizeof(T) / 2);
        Sse.Prefetch0(start + sizeof(T) - 1);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int CountBelow(ReadOnlySpan<ulong> bounds, ulong wanted)
    {
        var pairs = MemoryMarshal.Cast<ulong, Vector128<ulong>>(bounds);
        var both = Vector128.Create(wanted);
        return -(int)Vector128.Sum(Vector128.LessThan(pairs[0], both) + Vector128.LessThan(pairs[1], both)
            + Vector128.LessThan(pairs[2], both) + Vector128.LessThan(pairs[3], both));
    }

    private void Decode(PageSet pages, ReadOnlySpan<byte> page, int at)
    {
        var groups = _groups.AsSpan(at * GroupLength, GroupLength);
        foreach (ref var group in groups) ((Span<ulong>)group.Bounds).Fill(ulong.MaxValue);
        int count = 0;
        for (int offset = 0; offset < page.Length; count++)
        {
            var entry = new Entry(pages, page, offset);
            (groups[count / GroupLength].Pages[count % GroupLength], offset) = (entry.PageNumber, entry.End);
            if (count == 0) continue;
            ulong bound = EntrySearch.PrefixOf(page, entry.End - sizeof(uint) - entry.Key.Length, entry.Key.Length);
            // No key that begins with the same eight bytes is lower than a separator that has no more.
            if (entry.Key.Length <= sizeof(ulong) && bound > 0) bound--;
            groups[(count - 1) / GroupLength].Bounds[(count - 1) % GroupLength] = bound;
        }

        for (int i = 0; i < GroupLength; i++) _summaries[at].Bounds[i] = groups[i].Bounds[^1];
        _summaries[at].Children = count;
    }

    private int Add(uint branch)
    {
        int at = _numbers.Count;
        if (at == countMax) return -1;
        if (at == _summaries.Length)
        {
            Array.Resize(ref _groups, 2 * at * GroupLength);
            Array.Resize(ref _summaries, 2 * at);
        }

        _numbers.Add(branch);
        _summaries[at].Children = 0;
        return at;
    }

    private struct Summary
    {
        /// <summary>The last one of each group.</summary>
        public InlineArray8<ulong> Bounds;

        /// <summary>0 while the branch is not decoded.</summary>
        public int Children;
    }

    private struct Group
    {
        /// <summary>A key with a higher beginning lies after the child, and one with a lower does not.</summary>
        public InlineArray8<ulong> Bounds;

        public InlineArray8<uint> Pages;
    }
}
