using System.Runtime.InteropServices;
using Cluster.Commands.Protocol;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep;

/// <summary>
/// Deletes the pages that a lost head has left behind (docs/design/damage.md#the-pages-of-a-lost-head), on the leader and a bounded number
/// per round. It stores nothing, so a new leader starts over.
/// </summary>
internal sealed class OrphanSweep(ReplicaContext context, Term term, Func<bool> mayAppend) : ReplicaPart
{
    private const long PauseMicros = 10_000;
    private const long RepeatMicros = 10_000_000;
    private const int PagesPerRound = 2048;

    private readonly ShardStore _store = context.Store;

    /// <summary>Those that had pages. The search removes the ones that have a head.</summary>
    private HashSet<PageOwner> _owners = [];
    private Stage _stage;
    private HeadSearch? _search;

    /// <summary>In the order of a scan of the pages.</summary>
    private long _position;
    private long _nextAt;

    private enum Stage
    {
        Idle,
        Listing,
        Searching,
        Deleting,
    }

    public override long DueAt => HasWork && mayAppend() ? _nextAt : long.MaxValue;

    /// <summary>A lost head that is still stored may name any owner.</summary>
    private bool HasWork => _stage == Stage.Idle
        ? _store.Directory.Live!.SurplusOwners > 0 && !_store.Repair.HasLostHead
        : _stage != Stage.Searching;

    public override void Advance(long now)
    {
        if (now < DueAt || _store.IsCongested) return;
        _nextAt = now + PauseMicros;
        if (_stage == Stage.Listing) List();
        else if (_stage == Stage.Deleting) Delete(now);
        else Begin(Stage.Listing);
    }

    public void SearchDone(HeadSearch search, long now)
    {
        if (search != _search) return;
        _search = null;
        if (search.Failure is { } failure) context.Logger.Info("the search for the pages of a lost head will be repeated: {0}", failure);
        if (search.Failure is null) Begin(Stage.Deleting);
        else End(now);
    }

    private void Begin(Stage stage) => (_stage, _position) = (stage, 0);

    private void End(long now)
    {
        _stage = Stage.Idle;
        _owners = [];
        _nextAt = now + RepeatMicros;
    }

    private void List()
    {
        foreach (var page in NextPages())
            if (_store.Directory.Live!.PagesOf(page.Owner).IsLive) _owners.Add(page.Owner);
        if (_position < ScannedKey.EndPosition) return;
        var search = new HeadSearch(_store, _owners, _store.CommitLsn, context.Mailbox);
        if (context.Workers.TryRun(search)) (_stage, _search) = (Stage.Searching, search);
    }

    private void Delete(long now)
    {
        var keys = new ByteBuffer();
        List<KeyOperation> deletes = [];
        foreach (var page in NextPages())
        {
            if (!_owners.Contains(page.Owner) || !_store.Find(page.Span).Found) continue;
            deletes.Add(new KeyOperation(KeyOperationKind.Delete, keys.Length, PageKey.Bytes, 0, 0));
            keys.Append(page.Span);
        }

        bool isRefused = deletes.Count > 0
            && !_store.AppendKeys(term, context.Stamp(), session: default, keys.Span, CollectionsMarshal.AsSpan(deletes)).Appended;
        keys.Reset();
        if (isRefused || _position == ScannedKey.EndPosition) End(now);
    }

    /// <summary>The directory's hashes give the keys, so a lost page is found too.</summary>
    private List<PageKey> NextPages()
    {
        long from = _position;
        _position = Math.Min(ScannedKey.EndPosition, from + 1 + (ScannedKey.EndPosition * PagesPerRound / Math.Max(1, _store.PageCount)));
        List<SampledKey> found = [];
        _store.Directory.Pages?.Sample(from, _position, onlyVolatile: false, found);
        return found.ConvertAll(static sampled => PageKey.OfHash(sampled.Hash));
    }
}
