using Akka.Event;
using Cluster.Actors.Topology;
using Cluster.Actors.Wire;
using Cluster.Storage;

namespace Cluster.Actors.Membership;

/// <summary>
/// Conflicts with other nodes: a foreign cluster or lineage, a different secret, or a duplicate identity. Each is logged once.
/// </summary>
public sealed partial class DiscoveryActor
{
    private const int ConflictsMax = 256;
    private const long ConflictsMicros = 600_000_000;

    /// <summary>The conflicts already logged.</summary>
    private readonly HashSet<string> _conflicts = new(StringComparer.Ordinal);
    private long _conflictsSince;

    /// <summary>A folder at a new address may be a copy, or foreign. Slow peers then get more time to say so.</summary>
    private TimeSpan IdentityWait => _settings.IdentityWait
        * (Topology?.Find(_settings.Self.Id)?.Remote is { } old && old != NodeEntry.NoAddress && old != _settings.Self.Remote ? 10 : 1);

    private bool HasAskedEnough(TimeSpan waited) => (AllHaveReplied() || waited >= IdentityWait)
        && (Topology is not null || _contacts.Values.Any(contact => contact.Info.Lineage is not null)
            || waited >= _settings.ListenWait(NodeExtension.Get(Context.System).WasDialled, hasContact: _contacts.Count > 0));

    /// <summary>A member that has really moved announces itself again once its old address has stayed silent.</summary>
    private bool MayBeCopy(NodeEntry announced) => Topology!.Find(announced.Id) is { } listed
        && announced.Remote != (listed.Id == _settings.Self.Id ? _settings.Self.Remote : _node.Addresses.RemoteOf(listed));

    private string? LevelConflict(int required) => _settings.Levels.RefusalOfOlder("this node", required)
        ?? (Topology is null && _settings.ReadDatabases is not null && required < FeatureLevels.ClusterState
            ? AdminRules.ReadersNeedLevel
            : null);

    private void OnSameIdentity(ContactInfo info)
    {
        if (info.ProcessId == _settings.ProcessId || !HasPrecedence(info)) return;
        Refuse($"node {info.Node.Id} already runs at {info.Node.Remote} (name {info.Node.Name}): this data folder is a copy of its folder. "
            + "A new node must start with an empty folder");
    }

    /// <summary>Handles a node of another lineage. Only its existence is acted on.</summary>
    private void OnForeignNode(ContactInfo info, ClusterLineage theirs, LineageRelation kinship, long now)
    {
        var own = Topology!.Lineage;
        string other = $"{info.Node.Name} ({info.Node.Id}) at {info.Node.Remote}";
        switch (kinship)
        {
            case LineageRelation.OtherCluster:
                string line = $"this node's data folder belongs to cluster {own.ClusterId}, "
                    + $"but {info.Node.Name} at {info.Node.Remote} belongs to cluster {theirs.ClusterId}: check data-dir and seed-nodes";
                if (Topology.Nodes.Length == 1)
                    line += $". To join that cluster, move this folder away, and start with {info.Node.Remote} as a seed node";
                if (info.Established && HasPrecedence(info) && !SeesMajority(now)) Refuse(line);
                else LogConflict(line);
                break;
            case LineageRelation.Superseded:
                RememberGivenUp(theirs);
                Refuse(BootstrapState.GivenUpText(own, theirs, _settings.DataFolder));
                break;
            case LineageRelation.GivenUp:
                LogConflict($"{other} is rejected: it was given up by an unsafe recovery (its data is from generation {theirs.Generation}, "
                    + $"this cluster is in generation {own.Generation}). "
                    + "Move its data folder away and start it with an empty one, as a new node");
                break;
            default:
                LogConflict($"{other} is rejected: both sides ran an unsafe recovery, and each gave up the other. "
                    + "Choose which side's data to keep, then move the other side's data folders away and start those nodes empty, "
                    + "as new nodes");
                break;
        }
    }

    /// <summary>The node must stop even if its disk takes nothing at all.</summary>
    private void RememberGivenUp(ClusterLineage newer)
    {
        try
        {
            _bootstrap.GivenUpBy(newer);
        }
        catch (StorageException e)
        {
            _log.Error("this node cannot record that it was given up: {Cause}", e.Message);
        }
    }

    private void OnUnproven(UnauthenticatedMessage message)
    {
        Sender.Tell(new SecretRefused(message.Problem), Self);
        LogSecretConflict(message.Problem, ownIsSender: false);
    }

    private void OnSecretRefused(SecretRefused message) => LogSecretConflict(message.Problem, ownIsSender: true);

    /// <summary>Both sides detect the mismatch, possibly twice. Each logs it once.</summary>
    private void LogSecretConflict(SecretProblem problem, bool ownIsSender)
    {
        var other = Sender.Path.Address;
        // While its other messages pass, this one was damaged on the line. After a change of secrets none passes, and they keep coming.
        if (_contacts.Values.Any(contact => contact.Info.Node.Remote == other.ToString() && Now - contact.At < 2 * SettledProbeEveryMicros))
            return;
        string cause = problem switch
        {
            SecretProblem.TheyDiffer => "its shared secret differs from this node's",
            SecretProblem.SenderHasNone when ownIsSender => "it requires a shared secret, and this node has none",
            SecretProblem.ReceiverHasNone when !ownIsSender => "it has a shared secret, and this node has none",
            _ => "it has no shared secret, and this node has one",
        };
        LogConflict($"cannot communicate with {other}: {cause}; set the same cluster.secret on both", key: $"secret {other}");
    }

    /// <param name="key">Identifies the conflict if its text can vary.</param>
    private void LogConflict(string line, string? key = null)
    {
        if (_conflicts.Count >= ConflictsMax)
        {
            // Bound the set: foreign nodes can invent any number of names.
            if (Now - _conflictsSince < ConflictsMicros) return;
            _conflicts.Clear();
        }

        if (_conflicts.Count == 0) _conflictsSince = Now;
        if (_conflicts.Add(key ?? line)) _log.Error("{Cause}", line);
    }

    /// <summary>
    /// Whether the other process wins a conflict. An established node beats a starting one. Otherwise the earlier start wins.
    /// </summary>
    private bool HasPrecedence(ContactInfo other) => (other.Established, _phase == Phase.Settled) switch
    {
        (true, false) => true,
        (false, true) => false,
        _ => (other.StartedAt, other.ProcessId).CompareTo((_settings.StartedAt, _settings.ProcessId)) < 0,
    };

    private bool SeesMajority(long now)
    {
        int seen = 1;
        foreach (var node in Topology!.Nodes)
            if (_contacts.TryGetValue(node.Id, out var contact) && now - contact.At <= BootstrapCore.SeenMicros) seen++;
        return seen > 1 && seen * 2 > Topology.Nodes.Length;
    }
}
