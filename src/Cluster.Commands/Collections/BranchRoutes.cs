using System.Numerics;
using System.Runtime.CompilerServices;

namespace Cluster.Commands;

/// <summary>
/// The branches of one open <see cref="Tree"/> in decoded form: the children, and the first eight bytes of their lowest keys. A search that
/// these bytes decide does not read the branch's page.
/// Invariant: a route agrees with its page as the open collection has it. So <see cref="Forget"/> must follow every change of that page.
/// </summary>
internal sealed class BranchRoutes(int countMax = BranchRoutes.UsualCountMax)
{
    /// <summary>3 MiB: all branches of about three million elements, and the upper ones of more.</summary>
    public const int UsualCountMax = 4096;

    private readonly KeyList<uint> _numbers = new();
    private Route[] _routes = new Route[16];

    /// <summary>Finds the child that may hold the key. Returns false if the branch's page must be searched.</summary>
    public bool TrySelect(PageSet pages, uint branch, ReadOnlySpan<byte> key, out (int Index, uint Page, bool IsLast) child)
    {
        child = default;
        int at = _numbers.IndexOf(branch);
        if (at < 0 && (at = Add(branch)) < 0) return false;
        ref var route = ref _routes[at];
        if (route.Count == 0) Decode(pages, pages.Get(branch).Span, ref route);
        ulong wanted = EntrySearch.PrefixOf(key, 0, key.Length);
        int index = CountBelow(route.Prefixes, wanted);
        bool isLast = index == route.Count - 1;
        child = (index, route.Children[index], isLast);
        return isLast || route.Prefixes[index] != wanted;
    }

    /// <param name="isFreed">The branch no longer exists. If the routes have no room, they start afresh without it.</param>
    public void Forget(uint branch, bool isFreed)
    {
        if (isFreed && _numbers.Count == countMax) Clear();
        else if (_numbers.IndexOf(branch) is >= 0 and var at) _routes[at].Count = 0;
    }

    public void Clear() => _numbers.Clear();

    /// <summary>It reads all of them, because those reads overlap and those of a binary search do not.</summary>
    private static int CountBelow(ReadOnlySpan<ulong> prefixes, ulong wanted)
    {
        var counts = Vector<ulong>.Zero;
        for (; !prefixes.IsEmpty; prefixes = prefixes[Vector<ulong>.Count..])
            counts -= Vector.LessThan(new Vector<ulong>(prefixes), new Vector<ulong>(wanted));
        return (int)Vector.Sum(counts);
    }

    private static void Decode(PageSet pages, ReadOnlySpan<byte> page, ref Route route)
    {
        ((Span<ulong>)route.Prefixes).Fill(ulong.MaxValue);
        int count = 0;
        for (int offset = 0; offset < page.Length; count++)
        {
            var entry = new Entry(pages, page, offset);
            if (count > 0) route.Prefixes[count - 1] = EntrySearch.PrefixOf(entry.Key, 0, entry.Key.Length);
            (route.Children[count], offset) = (entry.PageNumber, entry.End);
        }

        route.Count = count;
    }

    private int Add(uint branch)
    {
        int at = _numbers.Count;
        if (at == countMax) return -1;
        if (at == _routes.Length) Array.Resize(ref _routes, 2 * at);
        _numbers.Add(branch);
        _routes[at].Count = 0;
        return at;
    }

    private struct Route
    {
        /// <summary>Of the second child and those after it. The rest hold the highest number.</summary>
        public PerChild<ulong> Prefixes;

        /// <summary>0 while it is not decoded.</summary>
        public int Count;

        public PerChild<uint> Children;
    }

    [InlineArray(Branch.ChildrenMax)]
    private struct PerChild<T>
    {
        private T _first;
    }
}
