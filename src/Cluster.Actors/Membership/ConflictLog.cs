using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Wire;
using Cluster.Shards.Clocks;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Membership;

/// <summary>Logs each conflict with another node once. Nodes probe each other every second, so each conflict comes back as often.</summary>
internal sealed class ConflictLog(ILoggingAdapter log, MonotonicClock clock)
{
    private const int ConflictsMax = 256;
    private const long ConflictsMicros = 600_000_000;

    /// <summary>The conflicts already logged.</summary>
    private readonly HashSet<string> _conflicts = new(StringComparer.Ordinal);

    private long _conflictsSince;

    /// <param name="key">Identifies the conflict if its text can vary.</param>
    public void Add(string line, string? key = null)
    {
        if (_conflicts.Count >= ConflictsMax)
        {
            // Bound the set: foreign nodes can invent any number of names.
            if (clock.Now - _conflictsSince < ConflictsMicros) return;
            _conflicts.Clear();
        }

        if (_conflicts.Count == 0) _conflictsSince = clock.Now;
        if (_conflicts.Add(key ?? line)) log.Error("{Cause}", line);
    }

    public void OfRecovery(NodeEntry node, ClusterLineage own, ClusterLineage theirs, LineageRelation kinship)
    {
        string other = $"{node.Name} ({node.Id}) at {node.Remote}";
        Add(kinship == LineageRelation.GivenUp
            ? $"{other} is rejected: it was given up by an unsafe recovery (its data is from generation {theirs.Generation}, "
                + $"this cluster is in generation {own.Generation}). "
                + "Move its data folder away and start it with an empty one, as a new node"
            : $"{other} is rejected: both sides ran an unsafe recovery, and each gave up the other. "
                + "Choose which side's data to keep, then move the other side's data folders away and start those nodes empty, "
                + "as new nodes");
    }

    public void OfSecrets(Address other, SecretProblem problem, bool ownIsSender)
    {
        string cause = problem switch
        {
            SecretProblem.TheyDiffer => "its shared secret differs from this node's",
            SecretProblem.SenderHasNone when ownIsSender => "it requires a shared secret, and this node has none",
            SecretProblem.ReceiverHasNone when !ownIsSender => "it has a shared secret, and this node has none",
            _ => "it has no shared secret, and this node has one",
        };
        string afterRotation = problem == SecretProblem.TheyDiffer
            ? ". A node that has missed `cluster rotate secret` needs an empty folder and a new token"
            : "";
        Add($"cannot communicate with {other}: {cause}; set the same cluster.secret on both{afterRotation}", key: $"secret {other}");
    }
}
