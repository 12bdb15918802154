using System.Collections.Immutable;
using Cluster.Actors.Wire;
using Cluster.Shards.Batches;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>
/// The protocol by which new nodes agree on their first topology, exactly once. Pure except for the store. When <c>expect</c> or more
/// see the same set, the lowest id proposes to all. Each stores and confirms it. The proposer commits when all have confirmed, and
/// the others learn it from any node that has committed.
/// Invariants:
/// B1 A confirmation or refusal is sent only after it is stored.
/// B2 Only the proposer commits a proposal, and only with confirmations from all its members.
/// B3 A node holds at most one proposal. It accepts another only after every member of the first has refused the first.
/// B4 A node that refused a proposal never confirms or commits it. So two proposals that share a node never both commit.
/// B5 A node's own refusal proves nothing about the others: it may have confirmed earlier, and the proposer may have committed.
/// B6 A node that has heard from a member of a cluster joins it. It makes and confirms no new proposal, nor while it waits for a seed.
/// B7 A node confirms and commits only a proposal with its own <see cref="Founding"/>. So no founder's protection is dropped.
/// A crash leaves the state from before or after a save. <see cref="Tick"/> resends every message until it is obsolete.
/// </summary>
internal sealed class BootstrapCore
{
    /// <summary>How long a node counts as seen after its last message.</summary>
    public const long SeenMicros = 2_000_000;

    private readonly NodeEntry _self;
    private readonly int _expect;
    private readonly int _shards;
    private readonly int _replicas;
    private readonly IBootstrapStore _store;
    private readonly Func<Guid> _newId;
    private readonly FeatureRange _levels;
    private readonly Dictionary<Guid, (ContactInfo Info, long At)> _contacts = [];
    private readonly HashSet<Guid> _confirmed = [];
    private readonly HashSet<Guid> _abandonedBy = [];

    /// <summary>Proposals that every member has refused. Not stored: after a restart the members are asked again.</summary>
    private readonly HashSet<Guid> _dead = [];

    private Proposal? _abandoning;
    private BootstrapState _state;
    private bool _waitsForSeed;

    /// <summary>Says in which users or settings the last proposal has differed from this node.</summary>
    private string? _dissent;

    /// <param name="self">This node's topology entry.</param>
    /// <param name="expect">bootstrap-expect. With 0 the node only joins.</param>
    /// <param name="shards">The shard count of a new cluster.</param>
    /// <param name="replicas">The replica count of a new cluster.</param>
    /// <param name="store">The durable state.</param>
    /// <param name="newId">Generates unique ids.</param>
    /// <param name="levels">The feature levels that this node supports.</param>
    public BootstrapCore(NodeEntry self, int expect, int shards, int replicas, IBootstrapStore store, Func<Guid> newId, FeatureRange levels)
    {
        _self = self;
        _expect = expect;
        _shards = shards;
        _replicas = replicas;
        _store = store;
        _newId = newId;
        _levels = levels;
        _state = store.Load();
    }

    public BootstrapState State => _state;

    /// <inheritdoc cref="Announce.ReadDatabases"/>
    internal int? ReadDatabases { get; init; }

    /// <summary>The users and settings that a new cluster stores. Null on a node that is in one.</summary>
    internal SharedConfig? Founding { get; init; }

    /// <summary>Names the users and settings in which another founder differs from <see cref="Founding"/>.</summary>
    internal Func<SharedConfig?, IEnumerable<string>> DifferencesTo { get; init; } = _ => [];

    public TopologyContent? Committed => _state.Committed;

    /// <summary>Messages to send now, by full Akka address of the node. The caller takes and clears them.</summary>
    public List<(string Remote, IControlMessage Message)> Outbox { get; } = [];

    /// <summary>What the node is waiting for, as text for the operator. Empty if it is not waiting.</summary>
    public string Waiting { get; private set; } = "";

    /// <summary>A node that has a cluster, if one was ever heard.</summary>
    public ContactInfo? KnownMember => _contacts.Values.Select(contact => contact.Info).FirstOrDefault(info => info.Lineage is not null);

    /// <summary>The sorted ids of recently seen possible founders, including this node.</summary>
    public ImmutableArray<Guid> Sees(long now)
    {
        var seen = ImmutableArray.CreateBuilder<Guid>();
        seen.Add(_self.Id);

        // B6: a sole founder that knows of a cluster agrees with nobody, so that no other founds a second one before this one has joined.
        if (_expect == 1 && KnownMember is not null) return seen.ToImmutable();
        foreach (var (id, contact) in _contacts)
            if (now - contact.At <= SeenMicros && IsFounder(contact.Info)) seen.Add(id);
        seen.Sort();
        return seen.ToImmutable();
    }

    public void Heard(ContactInfo info, long now)
    {
        if (info.Node.Id == _self.Id) return;
        _contacts[info.Node.Id] = (info, now);
        if (_state.Committed is not null || info.ClusterId == Guid.Empty) return;

        // A node commits once: as a member of another cluster it never confirms or commits this proposal.
        if (_abandoning is { } dying && dying.Content.ClusterId != info.ClusterId) On(new ProposalRefused(dying.Id, info.Node.Id));

        // The peer has a cluster and this node has none. The reply to the announcement carries the topology.
        if (MayJoin(info.ClusterId))
            Outbox.Add((info.Node.Remote, new Announce(_self, info.ClusterId, Forwarded: false, _levels)
            {
                ReadDatabases = ReadDatabases,
            }));
        else
            Abandon(_state.Stored!);
    }

    /// <param name="now">Monotonic µs.</param>
    /// <param name="unreachableSeed">A seed node that has not replied yet. It blocks new proposals until the next tick.</param>
    public void Tick(long now, string? unreachableSeed = null)
    {
        _waitsForSeed = unreachableSeed is not null;
        if (_state.Committed is not null)
        {
            Waiting = "";
            return;
        }

        if (_abandoning is not null)
        {
            AskToAbandon();
            return;
        }

        var seen = Sees(now);
        // Of several nodes that would each found a cluster alone, the lowest does, once all see the same ones. The others join it.
        if (_expect == 1 && seen[0] == _self.Id && AllSee(seen)) seen = [_self.Id];
        bool agreed = _expect > 0 && (_expect == 1 ? seen.Length == 1 : seen.Length >= _expect) && AllSee(seen);
        if (_state.Stored is { } held)
        {
            bool otherSet = agreed && seen[0] == _self.Id && !SameNodes(held, seen);
            bool otherSettings = held.Proposer == _self.Id && held.Content.SharedConfig != Founding;
            if (otherSet || otherSettings) Abandon(held);
            else if (held.Proposer == _self.Id) Drive(held);
            else Waiting = $"waiting for {NameOf(held, held.Proposer)}, whose proposal for a new cluster this node has confirmed; "
                + $"if that node is permanently lost, clear the data folders of {_self.Name} and of the other nodes that confirmed it";
            return;
        }

        if (KnownMember is { } member) Waiting = $"waiting to be admitted to the cluster of {member.Node.Name} at {member.Node.Remote}";
        else if (_expect == 0) Waiting = "waiting for an existing cluster at the configured seed nodes";
        else if (_expect == 1 && !agreed) Waiting = seen[0] == _self.Id
            ? $"waiting until {Names(seen)} see the same new nodes"
            : $"waiting for {Names([seen[0]])} to form the cluster";
        else if (!agreed) Waiting = $"waiting for {_expect} nodes with bootstrap-expect = {_expect} that see each other; "
            + $"seen: {Names(seen)}{Obstacle(seen, unreachableSeed)}";
        else if (_dissent is not null && seen[0] != _self.Id) Waiting =
            $"waiting, because {_dissent}: give all founders the same passwords, users and settings, and restart them";
        else if (seen[0] != _self.Id && !_waitsForSeed) Waiting = $"waiting for the proposal of {Names([seen[0]])}";
        else if (CommonLevel(seen) is not { } level) Waiting =
            $"the builds of {Names(seen)} have no feature level in common (see `cluster version`): run the same build on all nodes";
        else if (unreachableSeed is not null) Waiting =
            $"waiting for the seed node {unreachableSeed}; if it stays unreachable, a new cluster is formed";
        else ProposeTo(seen, level);
    }

    public void On(Propose message, string sender)
    {
        var proposal = message.Proposal;
        if (_state.Committed is { } committed) Reply(sender, new TopologyCommitted(committed));
        else if (_state.Refused.Contains(proposal.Id)) Reply(sender, new ProposalRefused(proposal.Id, _self.Id));
        else if (!proposal.Names(_self.Id) || proposal.Content.Nodes.Length < _expect || _expect < 2) return;
        // This node restarted with another build after the proposer saw it. Refusing lets the proposer try again.
        else if (!_levels.Contains(proposal.Content.RequiredLevel)) On(new AbandonProposal(proposal.Id), sender);
        else if (_state.Stored?.Id == proposal.Id) Reply(sender, new ProposalConfirmed(proposal.Id, _self.Id));
        else if (_state.Stored is { } held && !message.Dead.Contains(held.Id))
            Reply(sender, new ProposalConflict(proposal.Id, _self.Id, held));
        // B7. The proposer asks again at its next tick, so the cluster forms once either node has been corrected.
        else if (proposal.Content.SharedConfig != Founding) _dissent = DissentOf(proposal);
        // B6. The proposer may not know what this node knows. It asks again at its next tick.
        else if (KnownMember is null && !_waitsForSeed)
        {
            Save(_state with { Stored = proposal, Refused = Refuse(message.Dead) });
            Reply(sender, new ProposalConfirmed(proposal.Id, _self.Id));
        }
    }

    public void On(ProposalConfirmed message)
    {
        if (_state.Stored is not { } held || held.Id != message.Proposal || held.Proposer != _self.Id || _state.Committed is not null)
            return;
        if (_state.Refused.Contains(held.Id) || !held.Names(message.Node)) return;
        _confirmed.Add(message.Node);
        CommitIfAllConfirmed(held);
    }

    public void On(ProposalConflict message)
    {
        if (_state.Committed is null && _state.Stored?.Id == message.Proposal && !_dead.Contains(message.Held.Id)) Abandon(message.Held);
        else if (_state.Stored?.Id == message.Proposal && FindRemote(message.Node) is { } remote)
            Reply(remote, new Propose(_state.Stored, [.. _dead]));
    }

    public void On(AbandonProposal message, string sender)
    {
        if (_state.Committed is { } committed)
        {
            if (_state.Refused.Contains(message.Proposal)) Reply(sender, new ProposalRefused(message.Proposal, _self.Id));
            // The committed topology may or may not be this proposal. The sender decides by the cluster id whether to join.
            Reply(sender, new TopologyCommitted(committed));
            return;
        }

        if (!_state.Refused.Contains(message.Proposal)) Save(_state with { Refused = Refuse([message.Proposal]) });
        Reply(sender, new ProposalRefused(message.Proposal, _self.Id));
    }

    public void On(ProposalRefused message)
    {
        if (_abandoning is { } dying && dying.Id == message.Proposal)
        {
            _abandonedBy.Add(message.Node);
            foreach (var node in dying.Content.Nodes)
                if (!_abandonedBy.Contains(node.Id)) return;

            _dead.Add(dying.Id);
            _abandoning = null;
            _abandonedBy.Clear();
            Save(_state with { Stored = _state.Stored?.Id == dying.Id ? null : _state.Stored, Refused = Refuse([dying.Id]) });
        }
        else if (_state.Stored is { } held && held.Id == message.Proposal && held.Proposer == _self.Id && _state.Committed is null)
        {
            // A member will never confirm it: it cannot commit. Make that durable everywhere, then start again.
            Abandon(held);
        }
    }

    public void On(TopologyCommitted message)
    {
        var content = message.Content;
        if (_state.Committed is not null || content.Find(_self.Id) is null || !MayJoin(content.ClusterId)) return;
        Save(_state with { Stored = null, Committed = content });
    }

    /// <summary>Stores a newer topology of the same cluster for the next cold start.</summary>
    public void Keep(TopologyContent newer)
    {
        if (_state.Committed is { } own && newer.IsNewerThan(own)) Save(_state with { Committed = newer });
    }

    /// <summary>
    /// Durably records that an unsafe recovery gave up this node, so that it stays fenced even when no peer is reachable.
    /// </summary>
    public void GivenUpBy(ClusterLineage newer) => Save(_state with { SupersededBy = newer });

    /// <summary>A join-only node never delays a bootstrap. A sole founder yields only to another sole founder.</summary>
    private bool IsFounder(ContactInfo info) => info.ClusterId == Guid.Empty && (_expect == 1 ? info.Expect == 1 : info.Expect > 0);

    /// <summary>The cluster is that of the proposal held here, or the proposer has refused that proposal (B2, B5).</summary>
    private bool MayJoin(Guid cluster) =>
        _state.Stored is not { } held
        || held.Content.ClusterId == cluster
        || (_abandoning?.Id == held.Id && _abandonedBy.Contains(held.Proposer));

    /// <summary>The highest feature level that all the nodes support, or null. A new cluster starts at it.</summary>
    private int? CommonLevel(ImmutableArray<Guid> nodes)
    {
        int lowest = _levels.Lowest;
        int highest = _levels.Highest;
        foreach (var id in nodes)
        {
            if (id == _self.Id) continue;
            var levels = _contacts[id].Info.Levels ?? FeatureRange.Unsaid;
            lowest = Math.Max(lowest, levels.Lowest);
            highest = Math.Min(highest, levels.Highest);
        }

        return lowest <= highest ? highest : null;
    }

    private void ProposeTo(ImmutableArray<Guid> nodes, int level)
    {
        var entries = new List<NodeEntry>(nodes.Length);
        foreach (var id in nodes) entries.Add(id == _self.Id ? _self : _contacts[id].Info.Node);
        var content = TopologyContent.Initial(_newId(), _shards, _replicas, entries, level) with { SharedConfig = Founding };
        var proposal = new Proposal(_newId(), _self.Id, content);
        Save(_state with { Stored = proposal });
        _confirmed.Clear();
        Drive(proposal);
    }

    private void Drive(Proposal proposal)
    {
        if (_state.Refused.Contains(proposal.Id))
        {
            Abandon(proposal);
            return;
        }

        _confirmed.Add(_self.Id);
        var missing = new List<string>();
        foreach (var node in proposal.Content.Nodes)
        {
            if (_confirmed.Contains(node.Id)) continue;
            missing.Add(node.Name);
            // The node may have moved, so prefer the address that it reported itself.
            Reply(FindRemote(node.Id) ?? node.Remote, new Propose(proposal, [.. _dead]));
        }

        Waiting = missing.Count == 0 ? "" : $"waiting for {string.Join(", ", missing)} to confirm the new cluster";
        CommitIfAllConfirmed(proposal);
    }

    private void CommitIfAllConfirmed(Proposal proposal)
    {
        foreach (var node in proposal.Content.Nodes)
            if (!_confirmed.Contains(node.Id)) return;

        Save(_state with { Stored = null, Committed = proposal.Content });
        Waiting = "";
        foreach (var node in proposal.Content.Nodes)
            if (node.Id != _self.Id) Reply(FindRemote(node.Id) ?? node.Remote, new TopologyCommitted(proposal.Content));
    }

    private void Abandon(Proposal proposal)
    {
        if (_abandoning?.Id == proposal.Id) return;
        _abandoning = proposal;
        _abandonedBy.Clear();
        AskToAbandon();
    }

    private void AskToAbandon()
    {
        var dying = _abandoning!;
        if (dying.Names(_self.Id) && _abandonedBy.Add(_self.Id) && !_state.Refused.Contains(dying.Id))
            Save(_state with { Refused = Refuse([dying.Id]) });

        var missing = new List<string>();
        foreach (var node in dying.Content.Nodes)
        {
            if (_abandonedBy.Contains(node.Id)) continue;
            missing.Add(node.Name);
            Reply(FindRemote(node.Id) ?? node.Remote, new AbandonProposal(dying.Id));
        }

        if (missing.Count == 0) On(new ProposalRefused(dying.Id, _self.Id));
        else Waiting = $"waiting for {string.Join(", ", missing)} to abandon an earlier proposal; "
            + "if such a node is permanently lost, clear the data folders of the nodes that confirmed it";
    }

    private void Save(BootstrapState state)
    {
        _store.Save(state);
        _state = state;
    }

    private ImmutableArray<Guid> Refuse(ImmutableArray<Guid> proposals)
    {
        var refused = _state.Refused;
        foreach (var id in proposals)
            if (!refused.Contains(id)) refused = refused.Add(id);
        return refused;
    }

    private string Obstacle(ImmutableArray<Guid> seen, string? unreachableSeed)
    {
        foreach (var id in seen)
            if (id != _self.Id && _contacts[id].Info is var other && other.Expect != _expect)
                return $"; {other.Node.Name} has bootstrap-expect = {other.Expect}: give all founders the same number";
        return unreachableSeed is null ? "" : $"; the seed node {unreachableSeed} does not answer";
    }

    private bool AllSee(ImmutableArray<Guid> seen)
    {
        foreach (var id in seen)
        {
            if (id == _self.Id) continue;
            var info = _contacts[id].Info;
            if (info.Expect != _expect || !info.Sees.AsSpan().SequenceEqual(seen.AsSpan())) return false;
        }

        return true;
    }

    private static bool SameNodes(Proposal proposal, ImmutableArray<Guid> nodes)
    {
        if (proposal.Content.Nodes.Length != nodes.Length) return false;
        foreach (var id in nodes)
            if (!proposal.Names(id)) return false;
        return true;
    }

    private string? FindRemote(Guid node) => _contacts.TryGetValue(node, out var contact) ? contact.Info.Node.Remote : null;

    private string DissentOf(Proposal proposal) =>
        $"{NameOf(proposal, proposal.Proposer)} has other users or other settings of the cluster "
        + $"({string.Join(", ", DifferencesTo(proposal.Content.SharedConfig))})";

    private static string NameOf(Proposal proposal, Guid node) => proposal.Content.Find(node)?.Name ?? node.ToString();

    private string Names(ImmutableArray<Guid> nodes) =>
        string.Join(", ", nodes.Select(id => id == _self.Id ? _self.Name : _contacts[id].Info.Node.Name));

    private void Reply(string remote, IControlMessage message) => Outbox.Add((remote, message));
}
