using Cluster.Actors.Time;
using Cluster.Actors.Topology;
using Cluster.Node.Hosting;

namespace Cluster.Node.Http;

/// <summary>The alarms and metrics of a node's disk, memory, clock and certificate.</summary>
internal sealed class MachineMonitor(
    NodeStorage storage, NodeMemory memory, NodeClocks clocks, NodeCertificate? certificate, ITopologyView topology) : IMonitored
{
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(7);

    public IEnumerable<string> Alarms
    {
        get
        {
            if (storage.Environment.Space?.Shortage is not null) yield return "the disk is nearly full";
            if (memory.Alarm is { } shortage) yield return shortage;
            if (clocks.Verdict != ClockVerdict.Trusted) yield return "the wall clock disagrees with the other nodes";
            if (certificate?.NotAfter.ToUniversalTime() is { } end && end - DateTime.UtcNow < CertificateNotice)
                yield return $"the certificate is not valid after {end:u}";
            if (certificate is { IsUntrusted: true } && topology.Current.Nodes.Length > 1)
                yield return "it does not trust the authority of its own certificate";
        }
    }

    public void WriteMetrics(MetricWriter to)
    {
        var scrub = storage.Environment.Scrub;
        to.Counter("cluster_scrub_bytes_total", "Bytes that the scrub has verified.").Sample(scrub?.Bytes ?? 0);
        to.Counter("cluster_scrub_passes_total", "Passes of the scrub over one replica.").Sample(scrub?.Passes ?? 0);
        if (certificate is null) return;
        to.RenamedGauge("cluster_certificate_expiry_timestamp_seconds", "cluster_certificate_not_after_seconds",
            "When the certificate for remoting expires.",
            gauge => gauge.Sample(new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds()));
    }
}
