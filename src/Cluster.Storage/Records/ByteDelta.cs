using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.State;

namespace Cluster.Storage.Records;

/// <summary>
/// The difference between two versions of some bytes, so that a small change of a large topology is a small write
/// (docs/formats/bootstrap-state.md#deltas). It names both versions by their checksums, and so applies to nothing else.
/// </summary>
internal static class ByteDelta
{
    /// <summary>No topology begins with this byte.</summary>
    private const byte Mark = 128;

    private const int HeadBytes = 13, StepBytes = 12;

    /// <summary>A shorter match is not worth a step.</summary>
    private const int MatchBytes = 32;

    /// <summary>Each search may read all of the old version.</summary>
    private const int SearchesMax = 256;

    public static bool Is(ReadOnlySpan<byte> bytes) => bytes is [Mark, ..];

    /// <summary>Null unless it has at most half the size of the new version.</summary>
    public static byte[]? Between(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        using var delta = new MemoryStream();
        using var to = new BinaryWriter(delta);
        to.Write(Mark);
        to.Write(Crc32C.Compute(before));
        to.Write(Crc32C.Compute(after));
        to.Write(after.Length);
        for (int done = 0, copiedTo = 0, searches = SearchesMax; done < after.Length;)
        {
            var (added, from, copied) = NextMatch(before, after[done..], copiedTo, ref searches);
            to.Write(added);
            to.Write(from);
            to.Write(copied);
            to.Write(after.Slice(done, added));
            (done, copiedTo) = (done + added + copied, from + copied);
        }

        return delta.Length <= after.Length / 2 ? delta.ToArray() : null;
    }

    /// <summary>Null if it is damaged, or was made for other bytes.</summary>
    public static byte[]? Apply(ReadOnlySpan<byte> before, ReadOnlySpan<byte> delta)
    {
        if (delta.Length < HeadBytes || !Is(delta) || NumberAt(delta, 1) != Crc32C.Compute(before))
            return null;
        if (NumberAt(delta, 9) > StateFile.ContentBytesMax)
            return null;
        var after = new byte[NumberAt(delta, 9)];
        var empty = after.AsSpan();
        for (var steps = delta[HeadBytes..]; !steps.IsEmpty;)
        {
            if (steps.Length < StepBytes)
                return null;
            long added = NumberAt(steps, 0), from = NumberAt(steps, 4), copied = NumberAt(steps, 8);
            if (added > steps.Length - StepBytes || from + copied > before.Length || added + copied > empty.Length)
                return null;
            steps.Slice(StepBytes, (int)added).CopyTo(empty);
            before.Slice((int)from, (int)copied).CopyTo(empty[(int)added..]);
            empty = empty[(int)(added + copied)..];
            steps = steps[(int)(StepBytes + added)..];
        }

        return NumberAt(delta, 5) == Crc32C.Compute(after) ? after : null;
    }

    private static uint NumberAt(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadUInt32LittleEndian(bytes[offset..]);

    /// <summary>How many bytes of the rest are new, and the stretch of the old version that follows them.</summary>
    /// <param name="likelyFrom">Where the last match ended. Similar entries repeat each other's bytes, so the nearest is best.</param>
    private static (int Added, int From, int Copied) NextMatch(
        ReadOnlySpan<byte> before, ReadOnlySpan<byte> rest, int likelyFrom, ref int searches)
    {
        // The probes lie ever further apart. The match is then extended backwards over what they have skipped.
        for (int at = 0; at + MatchBytes <= rest.Length && searches > 0; at = Math.Max(2 * at, MatchBytes / 2))
        {
            searches--;
            var probe = rest.Slice(at, MatchBytes);
            int from = before[likelyFrom..].IndexOf(probe) is >= 0 and var near ? likelyFrom + near : before.LastIndexOf(probe);
            if (from < 0)
                continue;
            while (at > 0 && from > 0 && rest[at - 1] == before[from - 1])
                (at, from) = (at - 1, from - 1);
            return (at, from, before[from..].CommonPrefixLength(rest[at..]));
        }

        return (rest.Length, 0, 0);
    }
}
