using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Cluster.Client;

/// <summary>A health check that answers within 3 s, however long its request is repeated or blocks.</summary>
internal sealed class Probe(Func<CancellationToken, Task> ask) : IHealthCheck
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2.5);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Patience);
        var token = limit.Token;
        try
        {
            await Task.Run(() => ask(token), token).WaitAsync(token).ConfigureAwait(false);
            return HealthCheckResult.Healthy();
        }
        catch (Exception error) when (!cancellationToken.IsCancellationRequested)
        {
            return token.IsCancellationRequested
                ? new(context.Registration.FailureStatus, "No answer in time. Do a majority of the nodes run, and are Hosts and TLS right?")
                : new(context.Registration.FailureStatus, error.Message, error);
        }
    }
}
