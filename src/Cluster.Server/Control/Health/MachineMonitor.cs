using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Shards.Clocks;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Health;

/// <summary>The alarms and metrics of a node's disk, memory, clock and certificate.</summary>
internal sealed class MachineMonitor(
    NodeStorage storage, NodeMemory memory, NodeClocks clocks, NodeCertificate? certificate, ITopologyView topology) : IMonitored
{
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(7);

    public CertificateIssuer? Issuer { private get; init; }

    public DiskProbe? Probe { private get; init; }

    public IEnumerable<Alarm> AlarmsOf(string node)
    {
        if (Probe?.Problem is { } problem)
            yield return Alarm.Of(AlarmKind.DiskUnfit, problem,
                $"Check the disk of {storage.Folder} on {node}. If it is broken, stop that node and send `CLUSTER REPLACE {node}`.");
        if (storage.Environment.Space?.Shortage is not null)
            yield return Alarm.Of(AlarmKind.DiskFull, "the disk is nearly full",
                $"Free some space for {storage.Folder} on {node}, or enlarge that disk, until `cluster.free-bytes-high` is free.");
        if (memory.Alarm is { } shortage)
            yield return Alarm.Of(AlarmKind.Memory, shortage,
                $"Delete keys, or restart {node} with more memory and a higher `cluster.memory-limit`.");
        if (clocks.Verdict != ClockVerdict.Trusted)
            yield return Alarm.Of(AlarmKind.Clock, "the wall clock disagrees with the other nodes",
                $"Set the clock of {node}. If it is right, start the other nodes and set theirs: a majority must agree.");
        if (Issuer?.Failure is { } failure)
            yield return Alarm.Of(AlarmKind.CertificateExpires, failure,
                $"Fix that cause on {node}, which tries again each minute. `cluster rotate authority` replaces the authority.");
        if (certificate?.HandshakeFailure is { } refusal)
            yield return Alarm.Of(AlarmKind.CertificateUntrusted, $"nobody can connect with its certificate, because {refusal}",
                Issuer is null ? ReplaceFileOn(node) : $"Run `cluster rotate authority` on the machine of {node}, where it needs no TLS.");
        else if (Issuer?.Flaw is { } flaw)
            yield return Alarm.Of(AlarmKind.CertificateUntrusted, $"Python and other strict clients refuse its authority: {flaw}",
                "Replace it on all nodes with `cluster rotate authority` (docs/operations/security.md).");
        if (certificate?.NotAfter.ToUniversalTime() is { } end && end - DateTime.UtcNow < CertificateNotice)
            yield return Alarm.Of(AlarmKind.CertificateExpires, $"the certificate is not valid after {end:u}",
                Issuer is null
                    ? ReplaceFileOn(node)
                    : "The authority ends then. Replace it on all nodes with `cluster rotate authority` (docs/operations/security.md).");
        if (certificate?.NotBefore is { } begin && begin > DateTime.UtcNow)
            yield return Alarm.Of(AlarmKind.CertificateExpires, $"the certificate is not valid before {begin:u}",
                $"Wait until then, or replace the file of `cluster.tls.certificate` on {node}.");
        if (certificate is { IsUntrusted: true } && topology.Current.Nodes.Length > 1)
            yield return Alarm.Of(AlarmKind.CertificateUntrusted, "it does not trust the authority of its own certificate",
                $"Replace the certificate of {node}, or restart all nodes with its authority in `cluster.tls.authority`.");
    }

    /// <summary>It is no alarm, because an operator with certificates of its own may have no strict client.</summary>
    public IEnumerable<Advice> AdviceFor(string node) => Issuer is null && certificate?.Flaw is { } flaw
        ? [new($"Python and other strict clients refuse the certificate of {node}", flaw, ReplaceFileOn(node))]
        : [];

    public void WriteMetrics(MetricWriter to)
    {
        var scrub = storage.Environment.Scrub;
        to.Counter("cluster_scrub_bytes_total", "Bytes that the scrub has verified.").Sample(scrub?.Bytes ?? 0);
        to.Counter("cluster_scrub_passes_total", "Passes of the scrub over one replica.").Sample(scrub?.Passes ?? 0);
        if (certificate is null) return;
        to.Gauge("cluster_certificate_expiry_timestamp_seconds", "When the certificate for remoting expires.")
            .Sample(new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds());
    }

    private static string ReplaceFileOn(string node) => $"Replace the file of `cluster.tls.certificate` on {node}, which reloads it.";
}
