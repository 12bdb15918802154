using System.Buffers.Binary;

namespace Cluster.Commands;

/// <summary>
/// Guesses the pages that the next commands will change in the order of a kept sorted set (C28), so that a shard can prefetch them.
/// It reads no page and changes nothing.
/// </summary>
public sealed class OrderPreview(Keyspace keys)
{
    /// <summary>How much of a bucket it looks at.</summary>
    public const int BucketBytes = 512;

    private const int PlacesMax = 64;

    private readonly ulong[] _places = new ulong[PlacesMax];
    private int _count;

    /// <summary>Whether the command moves a member of that set.</summary>
    public bool Concerns(CommandArguments command) =>
        keys.Kept is { Pages.Routes: not null } kept && SortedSet.MovesMember(command) && command[1].SequenceEqual(kept.Key.Span);

    /// <param name="bucket">Any bytes. They help if they are the beginning of the bucket of the command's last member.</param>
    public void Add(CommandArguments command, ReadOnlySpan<byte> bucket)
    {
        if (_count + 2 > PlacesMax) return;
        var member = command[command.Count - 1];
        int end = bucket.IndexOf(member) is >= 0 and var at ? at + member.Length : bucket.Length;
        double? old = BinaryPrimitives.TryReadDoubleLittleEndian(bucket[end..], out double found) ? found : null;
        double? score = SortedSet.LikelyScore(command, old);
        if (score == old) return;
        if (old is not null) _places[_count++] = SortedSet.Sortable(old.Value);
        if (score is not null) _places[_count++] = SortedSet.Sortable(score.Value);
    }

    /// <summary>Expects the pages for that many added commands, which then do not prefetch for themselves.</summary>
    public void Prefetch(int commands)
    {
        keys.Kept!.PrefetchedCommands = keys.Kept.Tree.TryPrefetchRouted(_places.AsSpan(0, _count)) ? commands : 0;
        _count = 0;
    }
}
