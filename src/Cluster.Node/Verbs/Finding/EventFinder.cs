using System.Text;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Commands.Journals;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Journals;
using Cluster.Storage.Keys;

namespace Cluster.Node.Verbs.Finding;

/// <summary>
/// `--journal`: the deletions of events, and the drops of the journal (docs/formats/journal.md). An append moves events between the keys
/// of their series, so an event is deleted only if a record removes it from one key and adds it to none.
/// </summary>
internal sealed class EventFinder(NamedData.Events named, EarlierState earlier) : Finder
{
    /// <summary>A head's version and highest number.</summary>
    private const int HeaderBytes = 1 + sizeof(long);

    private readonly byte[][] _partitions = [.. JournalEndpoint.KeysOf(named.Journal).Select(Encoding.UTF8.GetBytes)];
    private readonly byte[]? _actor = named.Actor is null ? null : Encoding.UTF8.GetBytes(named.Actor);

    /// <summary>The numbers of the events in each key that has changed since <see cref="_restored"/>.</summary>
    private readonly Dictionary<string, long[]> _numbers = [];

    /// <summary>By persistence id, the deletions that take further records.</summary>
    private readonly Dictionary<string, Removal> _deleting = [];

    /// <summary>By partition, the drops that have not ended.</summary>
    private readonly Dictionary<string, Removal> _dropping = [];

    private readonly List<Removal> _deletions = [];
    private readonly List<Removal> _drops = [];
    private ArchivedKeys? _restored;

    public override Func<ReadOnlySpan<byte>, bool> Keys => IsWanted;

    public override IEnumerable<int> ShardsIn(ArchiveCatalog catalog) =>
        _partitions.SelectMany(partition => ChangeSearch.ShardsOf(catalog, 0, partition)).Distinct().Order();

    public override async Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (change.Operations is not { } operations) return;
        if (!earlier.Continues(change))
        {
            _restored?.Dispose();
            _restored = null;
            _restored = await earlier.BeforeAsync(change, IsWanted, cancellation).ConfigureAwait(false);
            _numbers.Clear();
        }

        foreach (var group in operations.GroupBy(operation => PlaceOf(operation.Key)))
        {
            if (group.Key.Actor is { } actor) TakeEvents(change, group.Key.Partition, actor, [.. group]);
            else TakeState(change, group.Key.Partition, group.Last().Value);
        }
    }

    public override List<FoundChange> Finish()
    {
        foreach (var deletion in _deletions)
        {
            string actor = Wording.Argument(deletion.Actor!);
            string text = FormattableString.Invariant(
                $"actor {actor}: {Wording.Count(deletion.Events, "event")} deleted, numbers {deletion.Lowest} to {deletion.Highest}");
            Found.Add(new(deletion.First, FoundChange.Deletion, text) { Until = deletion.Until, Actor = deletion.Actor });
        }

        foreach (var drop in JoinedDrops())
        {
            string actor = named.Actor is null ? "" : Wording.Argument(named.Actor);
            string text = $"journal dropped, with {Wording.Count(drop.Events, "event")}{(actor.Length == 0 ? "" : $" of actor {actor}")}";
            Found.Add(new(drop.First, FoundChange.Drop, text) { Until = drop.Until, IsDrop = true, Actor = named.Actor });
        }

        return FoundByTime();
    }

    public override string UndoOptions(FoundChange last) =>
        $"--journal {Wording.Argument(named.Journal)}{(last.Actor is { } actor ? $" --actor {Wording.Argument(actor)}" : "")}";

    public override void Dispose()
    {
        _restored?.Dispose();
        base.Dispose();
    }

    private static byte KindOf(byte[] key) => JournalKeys.Split(key, out _, out _);

    /// <summary>The actor is null for the partition's state.</summary>
    private static (string Partition, string? Actor) PlaceOf(byte[] key)
    {
        byte kind = JournalKeys.Split(key, out var partition, out var name);
        return (Encoding.UTF8.GetString(partition), kind == JournalKeys.State ? null : Encoding.UTF8.GetString(name));
    }

    /// <summary>The numbers of the events that lie in this head or node itself.</summary>
    private static long[] NumbersIn(byte[] key, byte[]? value)
    {
        if (value is null) return [];
        JournalKeys.Split(key, out var partition, out var name);
        bool isHead = JournalKeys.Of(partition, JournalKeys.Events, name, new()).Length == key.Length;
        List<long> numbers = [];
        for (int at = isHead ? HeaderBytes : 0; at < value.Length;)
        {
            var entry = SeriesEntry.At(value, at);
            if (entry.Height == 0) numbers.Add(entry.Number);
            at = entry.End;
        }

        return [.. numbers];
    }

    private bool IsWanted(ReadOnlySpan<byte> key)
    {
        if (!SystemKeys.Contains(key)) return false;
        byte kind = JournalKeys.Split(key, out var partition, out var name);
        bool isOfActor = kind is JournalKeys.Events or JournalKeys.Deletion && (_actor is null || name.SequenceEqual(_actor));
        if (!isOfActor && kind != JournalKeys.State) return false;
        foreach (byte[] own in _partitions)
            if (partition.SequenceEqual(own)) return true;
        return false;
    }

    private void TakeState(ArchivedChange change, string partition, byte[]? state)
    {
        if (_dropping.GetValueOrDefault(partition) is { } drop)
        {
            drop.Until = change.Time;
            if (state is not [PartitionState.Dropping, ..]) _dropping.Remove(partition);
        }
        else if (state is [PartitionState.Dropping, ..])
        {
            _dropping[partition] = new Removal(change, actor: null);
            _drops.Add(_dropping[partition]);
        }
    }

    private void TakeEvents(ArchivedChange change, string partition, string actor, List<ArchivedOperation> operations)
    {
        var removed = RemovedBy(operations);
        if (_dropping.GetValueOrDefault(partition) is { } drop)
        {
            drop.Add(change, removed);
            _deleting.Remove(actor);
            return;
        }

        if (removed.Count == 0) return;
        if (!_deleting.Remove(actor, out var deletion))
        {
            deletion = new Removal(change, actor);
            _deletions.Add(deletion);
        }

        deletion.Add(change, removed);
        int mark = operations.FindLastIndex(operation => KindOf(operation.Key) == JournalKeys.Deletion);
        if (mark >= 0) deletion.IsUnfinished = !operations[mark].IsDeletion;
        if (deletion.IsUnfinished) _deleting[actor] = deletion;
    }

    private HashSet<long> RemovedBy(List<ArchivedOperation> operations)
    {
        HashSet<long> removed = [];
        List<long> kept = [];
        var ofEvents = operations.Where(operation => KindOf(operation.Key) == JournalKeys.Events);
        foreach (var ofKey in ofEvents.GroupBy(operation => Encoding.Latin1.GetString(operation.Key)))
        {
            var (key, _, value) = ofKey.Last();
            removed.UnionWith(_numbers.GetValueOrDefault(ofKey.Key) ?? NumbersIn(key, _restored!.Get(key)));
            _numbers[ofKey.Key] = NumbersIn(key, value);
            kept.AddRange(_numbers[ofKey.Key]);
        }

        removed.ExceptWith(kept);
        return removed;
    }

    /// <summary>A drop closes all partitions before it opens any again, so their periods overlap.</summary>
    private List<Removal> JoinedDrops()
    {
        List<Removal> joined = [];
        var unfinished = _dropping.Values.ToHashSet();
        foreach (var drop in _drops.OrderBy(drop => drop.First.Time))
        {
            if (joined is [.., var last] && (drop.First.Time <= last.Until || unfinished.Contains(last)))
            {
                last.Until = Math.Max(last.Until, drop.Until);
                last.Events += drop.Events;
            }
            else joined.Add(drop);
        }

        return joined;
    }

    /// <summary>The records of one deletion, or of one partition's drop.</summary>
    private sealed class Removal(ArchivedChange first, string? actor)
    {
        public ArchivedChange First { get; } = first with { Operations = null };

        public string? Actor => actor;

        public long Until { get; set; } = first.Time;

        public long Events { get; set; }

        public long Lowest { get; private set; } = long.MaxValue;

        public long Highest { get; private set; }

        /// <summary>A mark hides the events that its next records will remove.</summary>
        public bool IsUnfinished { get; set; }

        public void Add(ArchivedChange change, HashSet<long> numbers)
        {
            Until = change.Time;
            Events += numbers.Count;
            Lowest = numbers.Append(Lowest).Min();
            Highest = numbers.Append(Highest).Max();
        }
    }
}
