using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Http;

namespace Cluster.Server.Control.Restarts;

/// <summary>Asks the question of `cluster status`, which older releases answer too.</summary>
internal sealed class StopSurvey(NodeHandle self, NodeHealth health, PeerClient peers) : IStopSurvey
{
    public Guid Self => self.NodeId;

    public void Announce(bool isStopping) => health.Survey?.Announce(isStopping);

    public async Task<StopView> AskAsync()
    {
        if (health.Survey is not { } survey) return new(ClusterHealth.Starting, AllWait: false);
        var answers = await StatusGatherer.AskOthersAsync(self, peers).ConfigureAwait(false);
        var verdict = survey.Take(answers);
        return new(verdict, answers.All(answer => answer.Value.WaitsToStop == true || verdict.Find(answer.Key) is { IsReader: true }));
    }
}
