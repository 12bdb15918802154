using System.Runtime.CompilerServices;
using System.Text;
using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>
/// Lets the processor fetch what the next data commands will read: first all their heads, then their pages level by level. It thus waits
/// for memory a few times for all commands, and not for each. A wrong guess costs only time. Owned by the shard's actor.
/// </summary>
internal sealed class CommandPrefetch(ShardStore store, Keyspace keys)
{
    public const int CommandsMax = ShardStore.PrefetchMax;

    private readonly CommandBatch?[] _batches = new CommandBatch?[CommandsMax];
    private readonly Guess[] _guesses = new Guess[CommandsMax];
    private readonly OrderPreview _order = new(keys);
    private readonly List<(int Guess, PageKey Bucket)> _moves = [];
    private readonly KeyHash[] _heads = new KeyHash[CommandsMax];
    private readonly (HeadPreview Tree, bool ToFirst)[] _descents = new (HeadPreview, bool)[CommandsMax];

    /// <param name="Key">The argument that is the key, or 0.</param>
    /// <param name="Head">Its place among the heads.</param>
    private record struct Guess(int Command, int Key, int Head);

    /// <summary>For up to <see cref="CommandsMax"/> commands of a run.</summary>
    public void Fetch(CommandBatch batch, int from, int end)
    {
        int count = Math.Min(CommandsMax, end - from);
        for (int i = 0; i < count; i++) (_batches[i], _guesses[i].Command) = (batch, from + i);
        Fetch(count);
    }

    /// <summary>For the first queued batches of one command each. Returns how many batches it has looked at.</summary>
    public int Fetch(ShardQueue queue)
    {
        int queued = queue.Peek(_batches), count = 0;
        for (int i = 0; i < queued; i++)
        {
            var batch = _batches[i]!;
            _batches[i] = null;
            if (batch.Count == 1 && batch[0].Kind == CommandKind.Call) (_batches[count], _guesses[count++].Command) = (batch, 0);
        }

        Fetch(count);
        return queued;
    }

    /// <summary>The key of EVAL or FCALL follows the script and the number of its keys.</summary>
    private static int KeyOf(CommandArguments arguments)
    {
        int at = arguments[0] is [var first, ..] && (first | 0x20) is 'e' or 'f' ? 3 : 1;
        return at < arguments.Count && arguments[at].Length <= CollectionCache.EntryBytesMax ? at : 0;
    }

    private static bool IsPush(ReadOnlySpan<byte> name) =>
        Ascii.EqualsIgnoreCase(name, "xadd"u8) || (name is [_, .. var rest] && Ascii.EqualsIgnoreCase(rest, "push"u8));

    private void Fetch(int count)
    {
        store.Expected.Clear();
        if (count > 1 && FetchHeads(count) is var heads && store.MayHavePages) FetchEnds(FetchPages(count, withTrees: heads > 1));
        if (_moves.Count > 0) FetchPlaces();
        _batches.AsSpan(0, count).Clear();
    }

    private int FetchHeads(int count)
    {
        int heads = 0;
        var last = ReadOnlySpan<byte>.Empty;
        for (int i = 0; i < count; i++)
        {
            ref var guess = ref _guesses[i];
            var arguments = _batches[i]!.CallArguments(guess.Command);
            if ((guess.Key = KeyOf(arguments)) == 0) continue;
            var key = arguments[guess.Key];
            if (heads == 0 || !key.SequenceEqual(last)) _heads[heads++] = store.HashOf(key);
            guess.Head = heads - 1;
            last = key;
        }

        if (heads > 1) store.Prefetch(_heads.AsSpan(0, heads));
        return heads;
    }

    /// <summary>
    /// Fetches buckets and roots, and returns the number of roots. A command's member mostly follows its key, but that of a sorted set
    /// comes last. A command whose name begins with L works at the first end of its list. Others work at the last end.
    /// </summary>
    [SkipLocalsInit]
    private int FetchPages(int count, bool withTrees)
    {
        Span<byte> room = stackalloc byte[HeadPreview.HeadBytes];
        var head = default(HeadPreview);
        int descents = 0;
        for (int i = 0, read = -1; i < count; i++)
        {
            var guess = _guesses[i];
            if (guess.Key == 0 || (guess.Head == read && !head.HasBuckets)) continue;
            var arguments = _batches[i]!.CallArguments(guess.Command);
            if (guess.Head != read) head = new HeadPreview(store.PeekCached(_heads[read = guess.Head], arguments[guess.Key], room));
            if (head.Height > 0 && withTrees && !(head.HasEndBuffer && IsPush(arguments[0])))
            {
                _descents[descents++] = (head, arguments[0] is [(byte)'l' or (byte)'L', ..]);
                ExpectRoot(head);
            }

            if (!head.HasBuckets || guess.Key + 1 == arguments.Count) continue;
            var member = arguments[head.IsOrdered ? arguments.Count - 1 : guess.Key + 1];
            if (member.Length > CollectionCache.EntryBytesMax) continue;
            var bucket = head.BucketOf(member);
            Expect(bucket);
            if (head.IsOrdered && _order.Concerns(arguments)) _moves.Add((i, bucket));
        }

        store.Expected.Begin();
        return descents;
    }

    /// <summary>Follows all trees down to the leaf at one of their ends.</summary>
    [SkipLocalsInit]
    private void FetchEnds(int descents)
    {
        Span<byte> room = stackalloc byte[HeadPreview.BranchBytes];
        while (descents > 1)
        {
            int deeper = 0;
            foreach (var (tree, toFirst) in _descents.AsSpan(0, descents))
            {
                var root = tree.RootPage;
                var branch = store.PeekCached(store.HashOf(root.Span), root.Span, room, atEnd: !toFirst);
                if (!tree.TryDescend(branch, toFirst, out var child)) continue;
                ExpectRoot(child);
                if (child.Height > 0) _descents[deeper++] = (child, toFirst);
            }

            store.Expected.Begin();
            descents = deeper;
        }
    }

    /// <summary>Fetches the old and new places of members in the order of a sorted set.</summary>
    [SkipLocalsInit]
    private void FetchPlaces()
    {
        Span<byte> room = stackalloc byte[OrderPreview.BucketBytes];
        for (int i = 0; i < _moves.Count; i++)
        {
            var (at, bucket) = _moves[i];
            _order.Add(_batches[at]!.CallArguments(_guesses[at].Command), store.PeekCached(store.HashOf(bucket.Span), bucket.Span, room));
        }

        _order.Prefetch(_moves.Count);
        _moves.Clear();
    }

    private void ExpectRoot(in HeadPreview tree)
    {
        Expect(tree.RootPage);
        if (tree.Height > 0) Expect(tree.RootCounts);
    }

    private void Expect(PageKey page) => store.Expected.Add(store.HashOf(page.Span));
}
