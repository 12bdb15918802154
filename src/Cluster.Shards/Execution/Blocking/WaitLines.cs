using Cluster.Commands.Execution;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution.Blocking;

/// <summary>
/// The waiters at a leader, for one leadership (docs/design/blocking.md). It decides whom to wake, and never takes an element itself.
/// Times are monotonic µs. This file has the lines and the wake-ups.
/// </summary>
/// <param name="local">Gets the wake-ups for this node's clients.</param>
/// <param name="runsAlone">Whether a long command holds all tries.</param>
internal sealed partial class WaitLines(ReplicaContext context, HybridClock clock, BlockedClients local, Func<bool> runsAlone)
{
    /// <summary>A new leader serves no blocking command for this long, so that the nodes can register their waiters again (C26).</summary>
    private const long GatherMicros = 250_000;

    private const long MoveGatherMicros = 100_000;

    /// <summary>A node that lets a wake-up go unanswered for this long is forgotten (C25).</summary>
    private const long AnswerMicros = 1_000_000;

    private readonly Dictionary<KeyHash, Dictionary<LineName, WaitLine>> _keys = [];
    private readonly Dictionary<int, WaitLine> _replicaLines = [];
    private readonly Dictionary<Guid, WaitingNode> _nodes = [];
    private readonly HashSet<KeyHash> _changed = [];
    private readonly HashSet<WaitLine> _toReview = [];

    /// <summary>For the lines that claim.</summary>
    private readonly LineTimers _timers = new();

    /// <summary>Stalled lines that can go on. A review may add to them.</summary>
    private readonly Queue<WaitLine> _resumed = new();

    private long _gathersUntil = context.Core.Configuration.Voters.Length > 1 ? context.Leadership.Since + GatherMicros : 0;
    private long _epoch = FirstEpochOf(context.Leadership.Term.Value);
    private long _progressSeen;
    private int _places;
    private int _woken;

    public bool HasKeys => _keys.Count > 0;

    public long DueAt
    {
        get
        {
            long due = Math.Min(_timers.DueAt, _gathersUntil > 0 && _places > 0 ? _gathersUntil : long.MaxValue);
            if (_woken == 0) return due;
            foreach (var node in _nodes.Values)
                if (IsAwaited(node)) due = Math.Min(due, node.WokenAt + AnswerMicros);
            return due;
        }
    }

    /// <summary>Lower than every epoch of that term, and higher than those of earlier terms.</summary>
    public static long FirstEpochOf(long term) => term << 32;

    public void Changed(in KeyHash key)
    {
        if (_keys.ContainsKey(key)) _changed.Add(key);
    }

    public void AllChanged() => _changed.UnionWith(_keys.Keys);

    public void AllChanged(int database) => _changed.UnionWith(_keys.Keys.Where(key => key.Space == database));

    /// <summary>The shard is sealed, so their next tries send them to its children.</summary>
    public void WakeAll()
    {
        foreach (var node in _nodes.Values)
        {
            foreach (var waiter in node.Waiters.Values) Wake(waiter);
            SendWakeUps(node);
        }
    }

    /// <summary>The waiters of a move's parents are on their way here, with their tickets.</summary>
    public void GatherFrom(long now) => _gathersUntil = now + MoveGatherMicros;

    public void Leave(Guid node, long id)
    {
        if (_nodes.GetValueOrDefault(node)?.Waiters.GetValueOrDefault(id) is { } waiter) Remove(waiter);
    }

    /// <summary>The node's waiters lose their turns until it registers them again. They keep their tickets.</summary>
    public void Forget(Guid id)
    {
        if (!_nodes.Remove(id, out var node)) return;
        foreach (var waiter in node.Waiters.Values.ToArray()) Remove(waiter);
        context.Send(id, new WaitersWoken([]));
    }

    /// <summary>Wakes those whose turn it is.</summary>
    public void Settle()
    {
        if (_places == 0) return;
        if (_woken > 0) ForgetSilentNodes();
        if (_replicaLines.Count > 0 && context.Core.ProgressVersion != _progressSeen)
        {
            _progressSeen = context.Core.ProgressVersion;
            foreach (var line in _replicaLines.Values) _toReview.Add(line);
        }

        ApplyChanges();
        while (_timers.DueAt != long.MaxValue && _timers.TakeDue(context.Clock.Now) is { } due)
        {
            due.MayServe = true;
            _toReview.Add(due);
        }

        bool gathers = IsGathering();
        if (_toReview.Count + _resumed.Count == 0) return;
        foreach (var line in _toReview)
        {
            if (line.Name.Kind == WaitKind.Replicas) ReviewReplicas(line);
            else if (!gathers) Review(line);
        }

        while (_resumed.TryDequeue(out var line)) Review(line);
        if (!gathers) _toReview.Clear();
        foreach (var node in _nodes.Values) SendWakeUps(node);
    }

    private bool IsGathering()
    {
        if (_gathersUntil > 0 && context.Clock.Now >= _gathersUntil) _gathersUntil = 0;
        return _gathersUntil > 0;
    }

    private bool IsAwaited(WaitingNode node) => node.Woken.Count > 0 && node.Id != context.Self;

    private void ForgetSilentNodes()
    {
        long now = context.Clock.Now;
        foreach (var node in _nodes.Values)
        {
            if (runsAlone()) node.WokenAt = now;
            else if (IsAwaited(node) && now >= node.WokenAt + AnswerMicros) Forget(node.Id);
        }
    }

    private void ApplyChanges()
    {
        if (_changed.Count == 0) return;
        foreach (var key in _changed)
        {
            if (!_keys.TryGetValue(key, out var lines)) continue;
            foreach (var line in lines.Values)
            {
                line.MayServe = true;
                _toReview.Add(line);
            }
        }

        _changed.Clear();
    }

    private void Review(WaitLine line)
    {
        if (!line.MayServe || line.Waiters.Min is not { } first) return;
        // The consumers of a group get an error if their stream is gone. Other waiters wait on.
        if (line.Name.Kind != WaitKind.Group && !Holds(line.Key, line.Name.Type))
        {
            Exhaust(line);
            return;
        }

        if (line.HasWokenAll) return;
        int turns = line.Turns;
        foreach (var waiter in line.Waiters)
        {
            // Only the tries of one node arrive in the order of their wake-ups.
            if (turns-- == 0 || (waiter.Node != first.Node && line.Name.Kind != WaitKind.Read)) return;
            if (waiter.Preferred is { MayServe: true } preferred && waiter.Later?.Contains(line) == true)
            {
                (preferred.Stalled ??= []).Add(line);
                return;
            }

            Wake(waiter);
        }

        line.HasWokenAll = line.Name.Kind == WaitKind.Read;
    }

    /// <summary>The key has nothing for the line.</summary>
    private void Exhaust(WaitLine line)
    {
        (line.MayServe, line.Served) = (false, 0);
        if (line.Stalled is null) return;
        foreach (var stalled in line.Stalled) _resumed.Enqueue(stalled);
        line.Stalled = null;
    }

    private void ReviewReplicas(WaitLine line)
    {
        while (line.Asleep!.Min is { } waiter && ReplicasWith(waiter.Ticket) >= line.Replicas)
        {
            line.Asleep.Remove(waiter);
            Wake(waiter);
        }
    }

    private bool Holds(in KeyHash key, KeyType type) =>
        context.Store.Databases.Find(key) is { Found: true } lookup
        && KeyTags.TypeOf(lookup.Tag) == type && !lookup.IsExpired(clock.Now);

    /// <summary>The other voters and learners that have made that record durable. A reader must also show it to its clients.</summary>
    private int ReplicasWith(long lsn)
    {
        int count = 0;
        for (int i = 0; i < context.Core.MemberCount; i++)
        {
            var view = context.Core.MemberAt(i);
            if (view.Durable.Value >= lsn && (view.Applied.Value >= lsn || !context.Core.Configuration.IsReader(view.Member.Node))) count++;
        }

        return count;
    }

    private void Wake(Waiter waiter)
    {
        if (waiter.Woken is not null) return;
        var node = waiter.Node;
        if (node.Woken.Count == 0) node.WokenAt = context.Clock.Now;
        waiter.Woken = node.Woken.AddLast(waiter);
        node.Unsent.Add(waiter.Id);
        _woken++;
    }

    private void EndWakeUp(Waiter waiter)
    {
        if (waiter.Woken is not { } place) return;
        if (place.Previous is null) waiter.Node.WokenAt = context.Clock.Now;
        waiter.Node.Woken.Remove(place);
        waiter.Woken = null;
        _woken--;
    }

    private void SendWakeUps(WaitingNode node)
    {
        if (node.Unsent.Count == 0) return;
        foreach (long[] ids in node.Unsent.Chunk(WaiterIds.PerMessageMax))
        {
            if (node.Id == context.Self) local.Wake(ids);
            else context.Send(node.Id, new WaitersWoken(ids));
        }

        node.Unsent.Clear();
    }

    private WaitingNode NodeOf(Guid id) => _nodes.TryGetValue(id, out var node) ? node : _nodes[id] = new WaitingNode(id, ++_epoch);

    private WaitLine LineOf(in KeyHash key, in LineName name)
    {
        if (!_keys.TryGetValue(key, out var lines)) _keys[key] = lines = [];
        return lines.TryGetValue(name, out var line) ? line : lines[name] = new WaitLine(key, name);
    }

    private void Join(Waiter waiter, WaitLine line)
    {
        if (!line.Waiters.Add(waiter)) return;
        line.Asleep?.Add(waiter);
        waiter.Lines.Add(line);
        line.Demand += waiter.Count;
        _places++;
    }

    /// <summary>Its turns pass to the next in each line.</summary>
    private void Remove(Waiter waiter)
    {
        EndWakeUp(waiter);
        waiter.ClearPreference();
        waiter.Node.Waiters.Remove(waiter.Id);
        _places -= waiter.Lines.Count;
        foreach (var line in waiter.Lines)
        {
            line.Waiters.Remove(waiter);
            line.Asleep?.Remove(waiter);
            line.Demand -= waiter.Count;
            if (line.Waiters.Count > 0) _toReview.Add(line);
            else Close(line);
        }
    }

    private void Close(WaitLine line)
    {
        _toReview.Remove(line);
        _timers.Cancel(line);
        if (line.Name.Kind == WaitKind.Replicas) _replicaLines.Remove(line.Replicas);
        else if (_keys[line.Key].Remove(line.Name) && _keys[line.Key].Count == 0) _keys.Remove(line.Key);
    }
}
