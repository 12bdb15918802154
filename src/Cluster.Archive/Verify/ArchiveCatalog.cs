using System.Collections.Concurrent;
using Cluster.Archive.Chain;
using Cluster.Archive.Upload;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Verify;

/// <summary>
/// All metadata objects of an archive, read once and checked against the listing. Reads no content. Every inconsistency becomes a finding,
/// and the affected object is excluded from the chains, so any resulting loss shows as a hole.
/// </summary>
internal sealed class ArchiveCatalog
{
    private const int ReadsAtOnce = 16;
    private const int ListingsMax = 4;

    private readonly HashSet<string> _unusable = new(StringComparer.Ordinal);
    private readonly List<ArchiveFinding> _findings = [];
    private readonly SortedDictionary<string, StoredObject> _listed = new(StringComparer.Ordinal);

    /// <summary>The parsed content or the error of each metadata object, by name.</summary>
    private readonly ConcurrentDictionary<string, object> _small = new(StringComparer.Ordinal);

    /// <summary>The first record of each hole that no gap explains.</summary>
    private HashSet<(int Shard, Lsn First)> _holes = [];

    private ArchiveCatalog(ArchiveRoot root) => Root = root;

    public ArchiveRoot Root { get; }

    /// <summary>Sorted by name. Includes unusable objects.</summary>
    public IReadOnlyList<ArchiveObject> Objects { get; private set; } = [];

    /// <summary>The newest; null if there is none.</summary>
    public ArchiveInfo? Info { get; private set; }

    /// <summary>The times that its small objects record of their own writing, µs since 1970. A copy does not change them.</summary>
    internal IEnumerable<long> WritingTimes =>
    [
        .. _small.Values.OfType<ArchiveInfo>().Select(static info => info.CreatedAt),
        .. Objects.Select(static value => value.CreatedAt),
        .. Leases.Select(static lease => lease.RenewedAt),
    ];

    public IReadOnlyList<ArchiveHead> Heads { get; private set; } = [];

    internal IReadOnlyList<ArchiveRest> Rests { get; private set; } = [];

    internal IEnumerable<ArchiveLeaseDocument> Leases => _small.Values.OfType<ArchiveLeaseDocument>();

    /// <summary>By name below the root.</summary>
    internal IReadOnlyDictionary<string, StoredObject> Listed => _listed;

    /// <summary>It leaves out what precedes each shard's newest snapshot. So do the catalogs that are read after it.</summary>
    internal bool IsNewestOnly { get; private init; }

    /// <summary>It takes the leases from the catalog that was read just before it.</summary>
    private bool KeepsLeases { get; init; }

    public IReadOnlyList<ArchiveFinding> Findings => _findings;

    /// <inheritdoc cref="ArchiveInfo.History"/>
    internal MoveHistory? History => Info?.History;

    internal FormerShards Former { get; private set; } = null!;

    /// <summary>Set if the logs show that keys have moved in a way that <see cref="Info"/> does not describe.</summary>
    internal ArchiveFinding? UnknownMove => Objects.SelectMany(static value => value.Ranges).FirstOrDefault(IsOfUnknownMove) is { } range
        ? new(ArchiveFindingKind.Missing, ArchiveNames.Shard(range.Shard),
            "it took part in a move that no cluster-*.info object describes: put the newest of those objects back")
        : null;

    /// <summary>All expected or present shards, the meta shard first. Those that no restore needs after a move are left out.</summary>
    public IReadOnlyList<int> Shards
    {
        get
        {
            var shards = new SortedSet<int>(Heads.Select(static head => head.Shard));
            for (var shard = -1; shard < (Info?.ShardCount ?? -1); shard++)
            {
                if (History?.Has(shard) != true || History[shard].Life != ArchivedLife.Planned)
                    shards.Add(shard);
            }

            foreach (var value in Objects)
            {
                foreach (var range in value.Ranges)
                    shards.Add(range.Shard);
            }

            var metaStart = History is null ? null : Chains(-1).Branches.SelectMany(static meta => meta.Chains).FirstOrDefault()?.Start;
            return [.. shards.Where(shard => !Former.IsObsolete(shard, metaStart))];
        }
    }

    /// <summary>Data shards. Without <see cref="Info"/> it is a lower bound: the highest shard that anything names.</summary>
    public int ShardCount => Info?.ShardCount ?? Math.Max(0, Shards.DefaultIfEmpty().Max()) + 1;

    /// <summary>The shards that a restore needs, the meta shard first. After a move, each moment needs only some.</summary>
    public IEnumerable<int> RequiredShards =>
        History is null ? Enumerable.Range(-1, ShardCount + 1) : Shards.Where(shard => shard < ShardCount);

    /// <summary>When the store last saw a write, by its own clock, µs since 1970. Null if it has no modification times.</summary>
    public long? LastStoredAt => _listed.Keys.Max(StoredAt);

    /// <summary>The store's modification time of the side object, µs since 1970.</summary>
    public long? StoredAt(ArchiveObject value) => StoredAt(value.SideName);

    /// <summary>Lists and reads. Throws <see cref="ObjectStoreException"/> if the store cannot be read at all.</summary>
    public static Task<ArchiveCatalog> ReadAsync(
        IObjectStore store, ArchiveRoot root, RetryPolicy policy, CancellationToken cancellation = default) =>
        ReadAsync(store, root, policy, known: null, cancellation);

    /// <summary>
    /// Reuses the immutable objects of an earlier catalog. Lists again if objects disappear during the read, because their replacement may
    /// not be in the listing. Also lists again if a lease, which is read after the listing, is ahead of it. That listing keeps the leases
    /// that were read before it, so a head without its records is a real loss. A hole counts only if two listings in a row have it,
    /// because one that meets a merge can pass the merged object before it is stored, and its parts after they are deleted.
    /// </summary>
    public static Task<ArchiveCatalog> ReadAsync(
        IObjectStore store, ArchiveRoot root, RetryPolicy policy, ArchiveCatalog? known, CancellationToken cancellation) =>
        ReadAsync(store, root, policy, known, known?.IsNewestOnly == true, cancellation);

    internal static async Task<ArchiveCatalog> ReadAsync(
        IObjectStore store, ArchiveRoot root, RetryPolicy policy, ArchiveCatalog? known, bool newestOnly, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var catalog = new ArchiveCatalog(root) { IsNewestOnly = newestOnly, KeepsLeases = attempt > 1 };
            await catalog.FillAsync(store, policy, known, cancellation).ConfigureAwait(false);
            var hasLostObjects = catalog._small.Values.Any(static read => read is ArchiveException { IsMissing: true });
            var hasNewHoles = !catalog._holes.IsSubsetOf(known?._holes ?? []);
            if (attempt == ListingsMax || !(hasLostObjects || hasNewHoles || (attempt == 1 && catalog.IsBehindLeases())))
                return catalog;
            known = catalog;
        }
    }

    private async Task FillAsync(IObjectStore store, RetryPolicy policy, ArchiveCatalog? known, CancellationToken cancellation)
    {
        await foreach (var item in store.ListSharedAsync(Root.Path, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
            _listed[item.Name[Root.Path.Length..]] = item;

        await Parallel.ForEachAsync(
            SmallNames(known),
            new ParallelOptions { MaxDegreeOfParallelism = ReadsAtOnce, CancellationToken = cancellation },
            async (name, token) => _small[name] = Reused(name)
                ?? await ReadOneAsync(store, Root, name, policy, token).ConfigureAwait(false)).ConfigureAwait(false);
        Take();
        _holes = [.. from shard in Shards from hole in Chains(shard).Holes where hole.Gap is null select (shard, hole.First)];

        object? Reused(string name) => KeepsLeases && known!._small.GetValueOrDefault(name) is ArchiveLeaseDocument lease
            ? lease
            : known?.Unchanged(name, _listed[name]);
    }

    /// <summary>A shard without any object does not count. Retention may have deleted it after a move.</summary>
    private bool IsBehindLeases()
    {
        var ends = Objects.SelectMany(static value => value.Ranges).GroupBy(static range => range.Shard)
            .ToDictionary(static ranges => ranges.Key, static ranges => ranges.Max(static range => (range.Branch, range.Last)));
        return Heads.Any(head => ends.TryGetValue(head.Shard, out var end) && (head.Branch, head.Lsn).CompareTo(end) > 0);
    }

    /// <summary>Records a finding and excludes its object from the chains.</summary>
    public void Report(ArchiveFinding finding, ArchiveObject value)
    {
        _findings.Add(finding);
        _unusable.Add(value.Name);
    }

    public bool IsUsable(ArchiveObject value) => !_unusable.Contains(value.Name);

    /// <summary>Adds heads that the archive is known to have reached, regardless of its leases.</summary>
    public void Expect(IReadOnlyList<ArchiveHead> heads)
    {
        var ends = Ends();
        Heads = [.. Heads, .. heads.Select(head => head with { Branch = ends.GetValueOrDefault(head.Shard).Branch })];
    }

    /// <summary>The last record ever archived for each shard, according to all leases and objects, including unusable ones.</summary>
    public Dictionary<int, Lsn> KnownEnds() => Ends().ToDictionary(static end => end.Key, static end => end.Value.Last);

    /// <summary>Of each shard's newest branch.</summary>
    internal Dictionary<int, (int Branch, Lsn Last)> Ends() => Objects
        .Where(value => value.ClusterId == Root.Cluster && value.Generation == Root.Generation)
        .SelectMany(static value => value.Ranges, static (_, range) => (range.Shard, End: (range.Branch, range.Last)))
        .Concat(Heads.Select(static head => (head.Shard, End: (head.Branch, Last: head.Lsn))))
        .GroupBy(static item => item.Shard).ToDictionary(static ends => ends.Key, static ends => ends.Max(static item => item.End));

    public ShardChains Chains(int shard) => ChainBuilder.Build(shard, Objects.Where(IsUsable), Heads, Rests) with
    {
        LeftIn = History?.Has(shard) == true ? History[shard].LeftIn : 0,
    };

    /// <summary>The findings from each shard's chains of usable objects.</summary>
    public List<ArchiveFinding> ChainFindings()
    {
        var findings = new List<ArchiveFinding>();
        if (Info is null)
            findings.Add(new(ArchiveFindingKind.Unconfirmed, Root.Path,
                "no object records the number of shards, so a missing shard cannot be detected"));
        if (Heads.Count == 0 && Objects.Count > 0 && !HasJustBegun())
            findings.Add(new(ArchiveFindingKind.Unconfirmed, Root.Path,
                "no lease records how far the shards were archived, so a loss of the newest objects cannot be detected"));
        if (UnknownMove is { } move)
            findings.Add(move);
        var shards = Shards.Select(Chains).ToList();
        foreach (var chains in shards)
            ShardFindings.Add(findings, chains, Heads);
        findings.AddRange(ShardFindings.Unused(shards));
        return findings;
    }

    /// <summary>A lease is taken before the first upload, and gets its heads only when it is renewed.</summary>
    private bool HasJustBegun()
    {
        long headsDue = Objects.Min(static value => value.CreatedAt) + (long)ArchiveLease.Duration.TotalMicroseconds;
        return Leases.Any() && Leases.All(lease => lease.RenewedAt < headsDue);
    }

    /// <summary>The parsed content of a small object, or its error.</summary>
    internal static async Task<object> ReadOneAsync(
        IObjectStore store, ArchiveRoot root, string name, RetryPolicy policy, CancellationToken cancellation)
    {
        try
        {
            var bytes = await ObjectTransfer.ReadAsync(store, root.Path + name, SealedJson.BytesMax, policy, cancellation)
                .ConfigureAwait(false);
            return ArchiveNames.KindOf(name) switch
            {
                ArchiveNameKind.Lease => ArchiveLeaseDocument.Decode(bytes, name),
                ArchiveNameKind.Info => ArchiveInfo.Decode(bytes, name),
                _ => ArchiveObjectCodec.Decode(bytes, name),
            };
        }
        catch (ArchiveException error)
        {
            return error;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.NotFound or ObjectStoreProblem.Invalid)
        {
            return new ArchiveException(name, error.Problem == ObjectStoreProblem.NotFound
                ? "it disappeared after it was listed: try again if the archive is in use"
                : error.Message, error);
        }
    }

    /// <summary>A move begins before the cluster object names it, but is sealed only afterwards.</summary>
    private bool IsOfUnknownMove(ArchiveRange range) => range.Phases.Any(mark => range.Shard >= Info?.ShardCount
        ? mark.IsFilled
        : mark.Phase is MovePhase.Sealed or MovePhase.Ready && mark.Move > (History?.Newest ?? 0));

    private long? StoredAt(string name) =>
        (_listed.GetValueOrDefault(name)?.Modified - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>An unreadable or changed object is in view, however old it is, because it holds up a restore of the latest state.</summary>
    private IEnumerable<string> SmallNames(ArchiveCatalog? known)
    {
        var names = _listed.Keys.Where(static name => ArchiveNames.KindOf(name) is not (ArchiveNameKind.Data or ArchiveNameKind.Unknown));
        if (!IsNewestOnly)
            return names;
        var starts = names.Where(static name => ArchiveNames.SnapshotsOf(name) is not null)
            .GroupBy(FolderOf, SideReader.LastOf).ToDictionary(static shard => shard.Key, static shard => shard.Max());
        return names.Where(name => !(SideReader.LastOf(name) < starts.GetValueOrDefault(FolderOf(name)))
            || known?._small.GetValueOrDefault(name) is ArchiveException || HasChanged(name));

        bool HasChanged(string name) => known?._listed.GetValueOrDefault(name) is { } before && before != _listed[name];

        static string FolderOf(string name) => name[..(name.IndexOf('/') + 1)];
    }

    /// <summary>What this catalog has read, if the object cannot have changed since.</summary>
    private object? Unchanged(string name, StoredObject item) =>
        _small.GetValueOrDefault(name) is { } read and not (ArchiveException or ArchiveLeaseDocument) && _listed[name] == item
            ? read
            : null;

    private void Take()
    {
        var objects = new List<ArchiveObject>();
        var heads = new List<ArchiveHead>();
        var rests = new List<ArchiveRest>();
        var infos = new List<ArchiveInfo>();
        var referenced = new HashSet<string>(StringComparer.Ordinal);
        foreach (var name in _listed.Keys)
        {
            if (ArchiveNames.KindOf(name) == ArchiveNameKind.Unknown && TailSkip.Of(name)?.Name != name)
                _findings.Add(new(ArchiveFindingKind.Foreign, name, "not a valid name for an archive object"));
            if (!_small.TryGetValue(name, out var read))
                continue;
            switch (read)
            {
                case ArchiveException error:
                    _findings.Add(new(ArchiveFindingKind.Unreadable, name, error.Reason) { IsOfOtherVersion = error.IsOfOtherVersion });
                    break;
                case ArchiveLeaseDocument lease:
                    heads.AddRange(lease.Heads);
                    rests.AddRange(lease.Rests);
                    break;
                case ArchiveInfo info:
                    if (info.ClusterId != Root.Cluster || info.Generation != Root.Generation)
                        _findings.Add(new(ArchiveFindingKind.Misplaced, name,
                            $"it belongs to cluster {info.ClusterId}, generation {info.Generation}"));
                    else
                        infos.Add(info);
                    break;
                case ArchiveObject value:
                    objects.Add(value);
                    CompareFiles(value, referenced);
                    break;
            }
        }

        foreach (var name in _listed.Keys)
        {
            if (ArchiveNames.KindOf(name) == ArchiveNameKind.Data && !referenced.Contains(name))
                _findings.Add(new(ArchiveFindingKind.WithoutSide, name,
                    "no readable side object refers to it: its upload is in progress or was interrupted, or the side object is lost"));
        }

        // Their names sort by sequence.
        Info = infos.LastOrDefault();
        Former = new FormerShards(infos, StoredAt);
        Objects = objects;
        Heads = heads;
        Rests = rests;
    }

    private void CompareFiles(ArchiveObject value, HashSet<string> referenced)
    {
        if (value.ClusterId != Root.Cluster || value.Generation != Root.Generation)
            Report(new(ArchiveFindingKind.Misplaced, value.SideName,
                $"it belongs to cluster {value.ClusterId}, generation {value.Generation}"), value);
        foreach (var file in value.SeparateFiles)
        {
            referenced.Add(file.Name);
            if (!_listed.TryGetValue(file.Name, out var item))
                Report(new(ArchiveFindingKind.Missing, file.Name, $"it is missing, although {value.SideName} refers to it"), value);
            else if (item.Bytes != file.Bytes)
                Report(new(ArchiveFindingKind.Changed, file.Name, $"it has {item.Bytes} bytes, expected {file.Bytes}"), value);
        }
    }
}
