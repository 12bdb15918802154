using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.Status;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Settings;
using Cluster.Server.Users;

namespace Cluster.Server.Api.Overview;

/// <summary>The /api/diagnosis document: each node's share of the file that `cluster diagnose` writes.</summary>
/// <param name="Silent">The nodes that do not answer, or run an older release.</param>
internal sealed record DiagnosisDocument(DiagnosisDocument.NodeRow[] Nodes, string[] Silent)
{
    /// <param name="Metrics">The samples of /metrics.</param>
    /// <param name="Settings">Only numbers, durations and choices, and only for a caller who may administer.</param>
    public sealed record NodeRow(
        string Node, DateTime Time, string Platform, ReplicationDocument Replication, string[] Metrics,
        Dictionary<string, string>? Settings = null);
}

internal sealed class DiagnosisGatherer(NodeHandle self, NodeMetrics metrics, PeerClient peers, Func<ClusterSettings?> settings)
{
    public const string Path = "/api/diagnosis";

    public async Task<DiagnosisDocument> GetAsync(ConsoleRequest request)
    {
        var answers = await peers.AskOthersAsync<DiagnosisDocument>(self, request.Context).ConfigureAwait(false);
        var rows = answers.SelectMany(other => other.Answer?.Nodes ?? []).Prepend(Own());
        return new(
            [.. rows.Select(row => request.Caller.Has(Right.Admin) ? row : row with { Settings = null })],
            [.. answers.Where(other => other.Answer is null).Select(other => other.Node.Name)]);
    }

    private DiagnosisDocument.NodeRow Own()
    {
        var text = new ArrayBufferWriter<byte>();
        metrics.Write(new PrometheusWriter(text));
        string platform = $"{RuntimeInformation.OSDescription}, {RuntimeInformation.RuntimeIdentifier}, "
            + RuntimeInformation.FrameworkDescription;
        return new(
            self.NodeName, DateTime.UtcNow, platform, ReplicationDocument.Of(self),
            [.. Encoding.UTF8.GetString(text.WrittenSpan).Split('\n').Where(line => line is [not '#', ..])],
            settings() is { } known ? SettingFigures.Of(known) : []);
    }
}
