using Cluster.Platform.Threading;
using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>
/// A node must not refuse plain HTTP while its certificate does not work (M63). No other stored setting depends on a certificate: the
/// files are each node's own.
/// </summary>
internal sealed class HttpsTrial(PeerClient peers) : ISettingTrial
{
    public bool Concerns(string key) => key == HttpSection.RequireTls.Key;

    public async Task<string?> RefusalAsync(SettingChange change, CancellationToken cancellation)
    {
        if (!change.Next.Settings.HttpRequireTls || peers.Tls?.Certificate is not { } chain) return null;
        string? cause = ChainValidity.Of(chain).Includes(DateTime.UtcNow)
            ? await WorkerPool.Shared.RunAsync(() => CertificateTrial.WhyNoHandshake(chain), cancellation).ConfigureAwait(false)
            : "its certificate is not valid now";
        return cause is null ? null : $"nobody could use HTTP with {HttpSection.RequireTls.Key}, because {cause}";
    }
}
