using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Execution.Reading;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// Requests the pages that a command will need after one that is not in memory (C37). The actor adds them to the fetch. A worker announces
/// them to their files. One thread at a time.
/// Invariant: a guess never fails a command.
/// </summary>
internal sealed class GuessedPages(StagedKeys keys, ShardStore store) : IPageGuesses
{
    private const int AnnouncedMax = 4096;

    /// <summary>A larger page is the base of a string, or takes so long that its read need not overlap with others.</summary>
    private const int PageBytesMax = 64 << 10;

    private const int OwnerAt = PageKey.Bytes - sizeof(uint) - PageOwner.Bytes;

    /// <summary>A miss of one of these is no reason to guess again.</summary>
    private readonly HashSet<KeyHash> _announced = [];

    private ValueFetch? _next;
    private ValueFetch? _fetched;

    /// <summary>On the actor.</summary>
    public void AddTo(ValueFetch next, ValueFetch? fetched, ReadOnlySpan<byte> missing)
    {
        (_next, _fetched) = (next, fetched);
        Guess(missing);
        (_next, _fetched) = (null, null);
    }

    /// <summary>On a worker.</summary>
    public void Announce(ReadOnlySpan<byte> missing)
    {
        if (_announced.Count > AnnouncedMax) _announced.Clear();
        if (!_announced.Contains(store.HashOf(missing))) Guess(missing);
    }

    public void Peek(in PageKey page, ByteBuffer to)
    {
        if (Find(page) is not { } location) return;
        var bytes = to.Reserve(location.ValueLength(PageKey.Bytes));
        if (store.ReadWholeFromMemory(store.HashOf(page.Span), location, page.Span, bytes) == ValueReadOutcome.Copied) return;
        if (_fetched?.TryCopy(location, page.Span, bytes) == ValueReadOutcome.Copied) return;
        to.Clear();
        Request(page, location);
    }

    public void Want(in PageKey page)
    {
        if (Find(page) is { } location) Request(page, location);
    }

    private void Guess(ReadOnlySpan<byte> missing)
    {
        if (!PageKey.Is(missing)) return;
        var owner = PageOwner.Read(missing[OwnerAt..]);
        Want(new PageKey(owner, BinaryPrimitives.ReadUInt32LittleEndian(missing[^sizeof(uint)..]) | PageKey.CompanionFlag));
        try
        {
            keys.Keyspace.Ahead.Guess(owner, this);
        }
        catch (Exception fault) when (CommandCall.IsFault(fault))
        {
            // A page makes no sense. The command fails by itself if it comes that far.
        }
    }

    private ValueLocation? Find(in PageKey page)
    {
        var hash = store.HashOf(page.Span);
        if (keys.Writes.TryFind(hash, out _)) return null;
        var lookup = keys.View == KeyView.Newest ? store.Find(hash) : store.FindCommitted(hash);
        return lookup.PageBytes is > 0 and <= PageBytesMax ? lookup.Location : null;
    }

    private void Request(in PageKey page, ValueLocation location)
    {
        if (_next is not null) _next.AddGuess(location, page.Span);
        else if (_announced.Add(store.HashOf(page.Span))) store.Prefetch(location);
    }
}
