using System.Text;
using Cluster.Commands.Execution;
using Cluster.Commands.Placement;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Checks;

/// <summary>M30 to M34, on the committed logs. It replays them by the formats' pages, and shares no code with the copy.</summary>
internal sealed class MoveChecker(SimulatedWorld world)
{
    private readonly Dictionary<int, MoveMark> _marks = [];
    private readonly Dictionary<int, ReplicationSlot[]> _feedsAtSeal = [];
    private readonly HashSet<string> _values = [];
    private readonly Dictionary<int, Lsn> _readyAt = [];
    private readonly Dictionary<(int Shard, Guid Node), Lsn> _everSynced = [];
    private readonly HashSet<int> _released = [];
    private readonly RestoreChecker _restores = new(world);

    private sealed record Stored(byte[] Value, long ExpiresAt, byte Tag);

    public bool IsSealed(int shard) => _marks.GetValueOrDefault(shard).Phase == MovePhase.Sealed;

    public bool IsPaused(int shard) => _marks.GetValueOrDefault(shard).Phase == MovePhase.Paused;

    public bool IsFilling(int shard) => _marks.GetValueOrDefault(shard).Phase == MovePhase.Filling;

    public void Committed(ShardGroup shard, SeenRecord record)
    {
        var (map, before) = (world.Moves!.Layout.Map, _marks.GetValueOrDefault(shard.Id).Phase);
        bool serves = before is MovePhase.Moving or MovePhase.Open || (before == MovePhase.None && map[shard.Id].BornIn == 0);
        foreach (var change in record.Changes.Concat(record.Numbered.Select(static key => key.Change)))
        {
            if (change.Value is { } value && !KeyTags.HasPages(change.Tag) && _values.Add(TextOf(value)) && record.Mark is not null)
                world.Fail($"shard {shard.Id} gets a value in record {record.Lsn} that no parent has committed");
        }

        if (record.Mark is not { } mark)
        {
            bool isWipe = record.Kind == RecordKind.FlushKeys && before is MovePhase.None or MovePhase.Filling;
            if (!serves && !isWipe && record.Kind is RecordKind.Keys or RecordKind.FlushKeys)
                world.Fail($"shard {shard.Id} changes keys in record {record.Lsn}, while it is {before}");
            return;
        }

        if (_marks.TryGetValue(shard.Id, out var last) && last.Move == mark.Move && mark.Attempt < last.Attempt)
            world.Fail($"shard {shard.Id} goes back from attempt {last.Attempt} to {mark.Attempt}");
        _marks[shard.Id] = mark;
        world.Coverage.PausesUndone += before == MovePhase.Paused && mark.Phase != MovePhase.Sealed ? 1 : 0;
        if (before == MovePhase.Sealed)
            world.Fail($"shard {shard.Id} becomes {mark.Phase} after its seal");
        if (mark.Phase == MovePhase.Sealed)
            _feedsAtSeal[shard.Id] = shard.Slots.Feeds;
        if (before == MovePhase.Paused && Array.Exists(shard.Slots.Feeds, slot => slot.Created.Value > last.Sequence))
            world.Fail($"shard {shard.Id} has created a slot after its pause, where the driver had counted them");
        if (mark.Phase == MovePhase.Ready)
        {
            _readyAt[shard.Id] = record.Lsn;
            CheckCopy(map, shard);
            CheckFeeds(map, shard, record.Lsn);
        }

        if (mark.Phase == MovePhase.Open && before == MovePhase.Ready)
            CheckOpening(map, shard, mark.Move);
        if (mark.Phase != before)
            _restores.Committed(shard.Id, mark.Phase);
        if (mark is { Phase: MovePhase.Filling, Sequence: 0 })
            world.Moves.Renamer?.Burst();
    }

    /// <summary>A node sends a command of this shard to other shards.</summary>
    public void RoutedPast(int shard)
    {
        var map = world.Moves!.Layout.Map;
        if (map.Is(shard, ShardLife.Serving) && !map.Parents.Any(IsSealed))
            world.Fail($"a command of shard {shard} is sent away before the seal is committed");
    }

    public void AfterMessage(SimulatedReplica replica)
    {
        if (replica.Core?.Flushed is { } flushed && flushed > _everSynced.GetValueOrDefault((replica.Shard.Id, replica.Node.Id)))
            _everSynced[(replica.Shard.Id, replica.Node.Id)] = flushed;
    }

    public bool IsReleased(int parent) => _released.Contains(parent);

    /// <summary>M34: a node would drop the parent. Each child must have had a configuration whose voters all synced the copy.</summary>
    public void Released(int parent)
    {
        world.Coverage.ParentsReleased += _released.Add(parent) ? 1 : 0;
        foreach (int child in world.Moves!.Layout.Map.ChildrenOf(parent))
        {
            var (log, lsn) = (world.Shards[child].Checker.Committed, _readyAt[child]);
            while (log[lsn].Configuration.Voters.Any(voter => _everSynced.GetValueOrDefault((child, voter.Node)) < _readyAt[child]))
            {
                if ((lsn = lsn.Next) > log.Last.Lsn)
                    world.Fail($"shard {parent} is dropped while a voter of shard {child} lacks the copy");
            }
        }
    }

    public void Ended(ShardMap map, bool isFinished)
    {
        foreach (int shard in isFinished ? map.Children : map.Parents)
        {
            if (_marks.GetValueOrDefault(shard) is not { Phase: MovePhase.Open } mark || mark.Move != map.Moves)
                world.Fail($"move {map.Moves} ends while shard {shard} does not serve");
        }
    }

    private static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    private void CheckOpening(ShardMap map, ShardGroup child, int move)
    {
        for (int other = 0; other < map.Shards.Length; other++)
        {
            var phase = _marks.GetValueOrDefault(other).Phase;
            if (map[other].BornIn == move ? phase is MovePhase.None or MovePhase.Filling : map[other].LeftIn == move && !IsSealed(other))
                world.Fail($"shard {child.Id} opens while shard {other} is {phase}");
        }
    }

    private void CheckCopy(ShardMap map, ShardGroup child)
    {
        var expected = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (int parent in map.ParentsOf(child.Id))
        {
            if (!IsSealed(parent))
                world.Fail($"shard {child.Id} is ready before shard {parent} is sealed");
            foreach (var (database, name, content) in ContentOf(world.Shards[parent]))
            {
                if (map[child.Id].Keys.Owns(database, Encoding.Latin1.GetBytes(name)))
                    expected.Add($"{database}:{name}", content);
            }
        }

        foreach (var (database, name, content) in ContentOf(child))
        {
            if (!expected.Remove($"{database}:{name}", out string? wanted) || wanted != content)
                world.Fail($"shard {child.Id} is ready with {(wanted is null ? "a foreign" : "another value of")} key {Hex(name)}");
            world.Coverage.KeysMoved++;
        }

        if (expected.Count > 0)
            world.Fail($"shard {child.Id} is ready without key {Hex(expected.Keys.First())}");

        static string Hex(string name) => Convert.ToHexString(Encoding.Latin1.GetBytes(name));
    }

    /// <summary>A slot that a parent has dropped since its seal may be missing.</summary>
    private void CheckFeeds(ShardMap map, ShardGroup child, Lsn ready)
    {
        var (parents, feeds, log) = (map.ParentsOf(child.Id), child.Slots.Feeds, child.Checker.Committed);
        var sealedWith = parents.SelectMany(parent => _feedsAtSeal[parent]).ToLookup(static slot => slot.Name);
        foreach (var slot in parents.SelectMany(parent => world.Shards[parent].Slots.Feeds))
        {
            if (!Array.Exists(feeds, feed => feed.Name == slot.Name))
                world.Fail($"shard {child.Id} is ready without slot {slot.Name}");
        }

        foreach (var feed in feeds)
        {
            if (!sealedWith.Contains(feed.Name) || (feed.IsValid && sealedWith[feed.Name].Any(static slot => !slot.IsValid)))
                world.Fail($"shard {child.Id} is ready with slot {feed.Name}, which was dropped or lost before the seal");
            for (var lsn = feed.Restart; lsn < ready; lsn = lsn.Next)
            {
                if (log[lsn].Kind is RecordKind.Keys or RecordKind.FlushKeys)
                    world.Fail($"slot {feed.Name} of shard {child.Id} would deliver record {lsn} of the copy");
            }
        }
    }

    /// <summary>Each key with its pages, in a form that depends neither on owners nor on spaces.</summary>
    private List<(int Database, string Name, string Content)> ContentOf(ShardGroup shard)
    {
        var (log, stored) = (shard.Checker.Committed, new SortedDictionary<string, Stored>(StringComparer.Ordinal));
        for (var lsn = Lsn.First; lsn <= log.Last.Lsn; lsn = lsn.Next)
        {
            if (log[lsn].Kind == RecordKind.FlushKeys)
                stored.Clear();
            for (var rest = log[lsn].Operations.AsSpan(); KeyOperationView.TryParse(rest, out var one); rest = rest[one.Length..])
            {
                if (one.Kind == KeyOperationKind.Put)
                    stored[TextOf(one.Key)] = new Stored(one.Value.ToArray(), one.ExpiresAt, one.Tag);
                else
                    stored.Remove(TextOf(one.Key));
            }
        }

        var pages = stored.Where(static page => PageKey.Is(Encoding.Latin1.GetBytes(page.Key))).ToLookup(static page => page.Key[8..20]);
        List<(int, string, string)> content = [];
        foreach (var (text, (value, expiresAt, tag)) in stored)
        {
            byte[] key = Encoding.Latin1.GetBytes(text);
            if (SpaceKeys.IsHidden(key) || log.Last.Spaces.IndexOf(SpaceKeys.SpaceOf(key)) is not (>= 0 and var database))
                continue;
            string head = TextOf(value), owner = KeyTags.HasPages(tag) ? head[2..14] : "";
            var parts = pages[owner].Select(page => $"{page.Key[20..]} {page.Value.ExpiresAt} " + (page.Value.ExpiresAt == 0
                ? TextOf(page.Value.Value)
                : $"{log.Last.Spaces.IndexOf(SpaceKeys.SpaceOf(page.Value.Value))} {TextOf(SpaceKeys.NameOf(page.Value.Value))}"));
            content.Add((database, TextOf(SpaceKeys.NameOf(key)),
                $"{tag} {expiresAt} {head.Remove(Math.Min(2, head.Length), owner.Length)} {string.Join(' ', parts)}"));
        }

        return content;
    }
}
