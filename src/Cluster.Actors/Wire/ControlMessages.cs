using System.Collections.Frozen;
using Cluster.Actors.Archive;
using Cluster.Actors.Peers;
using Cluster.Actors.Slots;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Actors.Wire;

/// <summary>
/// The wire name and type of every control message. Append only. A new field needs a default: older nodes ignore it, and their messages get
/// the default.
/// </summary>
internal static class ControlMessages
{
    private static readonly (string Name, Type Type)[] Table =
    [
        ("hello", typeof(Hello)),
        ("hello-accepted", typeof(HelloAccepted)),
        ("hello-refused", typeof(HelloRefused)),
        ("contact", typeof(ContactInfo)),
        ("propose", typeof(Propose)),
        ("proposal-confirmed", typeof(ProposalConfirmed)),
        ("proposal-conflict", typeof(ProposalConflict)),
        ("proposal-abandon", typeof(AbandonProposal)),
        ("proposal-refused", typeof(ProposalRefused)),
        ("topology-committed", typeof(TopologyCommitted)),
        ("announce", typeof(Announce)),
        ("announce-refused", typeof(AnnounceRefused)),
        ("topology-request", typeof(TopologyRequest)),
        ("grant-request", typeof(GrantRequest)),
        ("grant-answer", typeof(GrantAnswer)),
        ("node-report", typeof(NodeReport)),
        ("node-report-request", typeof(NodeReportRequest)),
        ("cluster-order", typeof(AdminRequest)),
        ("cluster-order-done", typeof(AdminReply)),
        ("hello-challenge", typeof(HelloChallenge)),
        ("hello-proof", typeof(HelloProof)),
        ("secret-refused", typeof(SecretRefused)),
        ("nodes-moved", typeof(NodesMoved)),
        ("slot-events", typeof(RecordSlotEvents)),
        ("archive-time-wanted", typeof(ArchiveTimeWanted)),
    ];

    private static readonly FrozenDictionary<string, RecordShape> ByName =
        Table.ToFrozenDictionary(x => x.Name, x => RecordShape.Of(x.Type));
    private static readonly FrozenDictionary<Type, string> ByType = Table.ToFrozenDictionary(x => x.Type, x => x.Name);

    public static IEnumerable<Type> Types => ByType.Keys;

    public static string? NameOf(Type type) => ByType.GetValueOrDefault(type);

    internal static RecordShape? ShapeOf(string name) => ByName.GetValueOrDefault(name);
}
