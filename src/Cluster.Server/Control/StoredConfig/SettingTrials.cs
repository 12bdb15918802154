using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Settings;

namespace Cluster.Server.Control.StoredConfig;

/// <param name="Values">By key, as the cluster would store them.</param>
internal sealed record SettingTrialRequest(Guid Id, Dictionary<string, string> Values);

/// <param name="Refusal">Why the node would not work with those values.</param>
internal sealed record SettingTrialDocument(string? Refusal = null);

/// <summary>
/// Every change of the cluster's settings passes here before it is stored, however it was ordered. Each node tries it, because each has
/// its own files, mounts and network. A node that does not answer meets the value at its next start, and raises an alarm if it fails.
/// </summary>
internal sealed class SettingTrials(NodeHandle self, PeerClient peers, NodeSettings settings)
{
    /// <summary>A node ends its own trial first, so that one whose trial hangs is not taken for a silent one.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(25), PeerPatience = Limit + PeerClient.BusyPatience;

    private readonly List<ISettingTrial> _trials = [];

    /// <summary>Only before the node opens its ports.</summary>
    public void Add(ISettingTrial trial) => _trials.Add(trial);

    /// <summary>Says why a node would not work with those values, or returns null.</summary>
    public Task<string?> RefusalAsync(Dictionary<string, string> values) =>
        RunAsync(new(Guid.NewGuid(), values), isAskedNode: true, CancellationToken.None);

    /// <summary>The same for this node alone, at the request of the asked one.</summary>
    public Task<string?> OwnRefusalAsync(SettingTrialRequest request, CancellationToken cancellation) =>
        RunAsync(request, isAskedNode: false, cancellation);

    private async Task<string?> RunAsync(SettingTrialRequest request, bool isAskedNode, CancellationToken cancellation)
    {
        var concerned = _trials.FindAll(trial => request.Values.Keys.Any(trial.Concerns));
        if (concerned is []) return null;
        SettingChange change;
        try
        {
            var before = settings.Stored.ApplyTo(settings.Own);
            change = new(request.Id, before, StoredSettings.Override(before, request.Values), isAskedNode);
        }
        catch (SettingsException e)
        {
            return $"{self.NodeName}: {e.Message}";
        }

        try
        {
            foreach (var trial in concerned)
                if (await trial.RefusalAsync(change, cancellation).ConfigureAwait(false) is { } cause) return $"{self.NodeName}: {cause}";
            return isAskedNode ? await AskOthersAsync(request).ConfigureAwait(false) : null;
        }
        finally
        {
            foreach (var held in change.Held) await held.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<string?> AskOthersAsync(SettingTrialRequest request)
    {
        var answers = await peers.PostToOthersAsync<SettingTrialDocument>(self, ControlPaths.ConfigTrial, request, PeerPatience)
            .ConfigureAwait(false);
        return answers.Select(one => one.Answer.Refusal).FirstOrDefault(refusal => refusal is not null);
    }
}
