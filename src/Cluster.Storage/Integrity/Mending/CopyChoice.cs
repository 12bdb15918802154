namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Picks one copy of each record or value of an extent, such that the extent's own checksum holds. Any copy may be damaged, so the
/// likeliest combinations are tried first.
/// </summary>
internal static class CopyChoice
{
    /// <summary>Each try weakens the proof by a checksum, and takes a pass over the bytes.</summary>
    private const int TriesMax = 64;

    /// <summary>A verified copy outweighs any number of others.</summary>
    private const int VerifiedWeight = 100;

    public static ReadOnlyMemory<byte>[]? Find(IEnumerable<IEnumerable<Copy>> items, Func<ReadOnlyMemory<byte>[], bool> isRight)
    {
        var ranked = items.Select(Rank).ToArray();
        if (Array.Exists(ranked, static variants => variants.Count == 0))
            return null;
        var chosen = Array.ConvertAll(ranked, static variants => variants[0].Bytes);
        var disputed = Enumerable.Range(0, ranked.Length).Where(i => ranked[i].Count > 1)
            .OrderBy(i => ranked[i][0].Weight - ranked[i][1].Weight).ToArray();
        for (var attempt = 0; attempt < TriesMax; attempt++)
        {
            var digits = attempt;
            foreach (var i in disputed)
            {
                chosen[i] = ranked[i][digits % ranked[i].Count].Bytes;
                digits /= ranked[i].Count;
            }

            if (digits > 0)
                break;
            if (isRight(chosen))
                return chosen;
        }

        return null;
    }

    private static List<(ReadOnlyMemory<byte> Bytes, int Weight)> Rank(IEnumerable<Copy> copies)
    {
        var variants = new List<(ReadOnlyMemory<byte> Bytes, int Weight)>(1);
        foreach (var copy in copies)
            Add(copy.Bytes, copy.IsVerified ? VerifiedWeight : 1);
        // A large value can be damaged on every replica, in different places.
        if (variants is [var (a, _), var (b, _), var (c, _), ..] && a.Length == b.Length && b.Length == c.Length)
            Add(Majority(a.Span, b.Span, c.Span), 2);
        variants.Sort(static (left, right) => right.Weight.CompareTo(left.Weight));
        return variants;

        void Add(ReadOnlyMemory<byte> bytes, int weight)
        {
            var known = variants.FindIndex(variant => variant.Bytes.Span.SequenceEqual(bytes.Span));
            if (known < 0)
                variants.Add((bytes, weight));
            else
                variants[known] = (bytes, variants[known].Weight + weight);
        }
    }

    private static byte[] Majority(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b, ReadOnlySpan<byte> c)
    {
        var bytes = new byte[a.Length];
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] = (byte)((a[i] & b[i]) | (b[i] & c[i]) | (a[i] & c[i]));
        return bytes;
    }
}
