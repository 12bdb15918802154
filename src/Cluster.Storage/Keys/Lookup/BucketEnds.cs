namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// For each bucket of a directory, the time at which its last key expires: 0 if it is empty, and the maximum if a key never does. A tree of
/// maxima finds a bucket with a live key in a few steps, however many others have been emptied or have expired.
/// One writer. A reader on another thread may miss a change that is under way.
/// </summary>
internal sealed class BucketEnds
{
    public const long None = -1;

    private const int Bits = 6, Fanout = 1 << Bits;

    private volatile Node _root = new(height: 0);

    public void Set(long bucket, long end)
    {
        while (!_root.Covers(bucket)) _root = _root.Raised();
        _root.Set(bucket, end);
    }

    /// <summary>The first bucket from that one on with a key that outlasts the time, or <see cref="None"/>.</summary>
    /// <param name="steps">Counts the entries that it looks at.</param>
    public long NextLive(long from, long now, ref int steps) =>
        _root is var root && root.Covers(from) ? root.NextLive(from, now, ref steps) : None;

    private sealed class Node(int height)
    {
        private readonly long[] _ends = new long[Fanout];
        private readonly Node?[] _children = height == 0 ? [] : new Node?[Fanout];
        private long _last;

        private int Shift => Bits * height;

        public bool Covers(long bucket) => bucket >> Shift < Fanout;

        public Node Raised()
        {
            var parent = new Node(height + 1) { _last = _last };
            parent._children[0] = this;
            parent._ends[0] = _last;
            return parent;
        }

        public void Set(long bucket, long end)
        {
            var index = (int)(bucket >> Shift);
            if (height > 0)
            {
                var child = _children[index] ??= new Node(height - 1);
                child.Set(bucket - ((long)index << Shift), end);
                end = child._last;
            }

            var before = _ends[index];
            _ends[index] = end;
            if (end >= _last)
                _last = end;
            else if (before == _last)
                _last = _ends.Max();
        }

        public long NextLive(long from, long now, ref int steps)
        {
            for (var index = (int)(from >> Shift); index < Fanout; index++, steps++)
            {
                if (_ends[index] <= now)
                    continue;
                var first = (long)index << Shift;
                var found = height == 0 ? 0 : _children[index]?.NextLive(Math.Max(0, from - first), now, ref steps) ?? None;
                if (found != None)
                    return first + found;
            }

            return None;
        }
    }
}
