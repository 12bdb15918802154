using Akka.Actor;
using Akka.Coordination;
using Akka.Event;
using Akka.Persistence.Replicated.Leases;

namespace Akka.Persistence.Replicated;

/// <summary>
/// C45: the holder counts three quarters of the timeout from before it asked, and the shard counts all of it from when it was asked.
/// </summary>
internal sealed class ReplicatedLease(LeaseSettings settings, ExtendedActorSystem system) : Lease(settings)
{
    private readonly Store _store = PluginSection.StoreOf(system, ReplicatedPersistence.LeaseId, settings.LeaseConfig);
    private readonly TurnsById _turns = new();

    /// <summary>It changes with each release, which may reach the shard once more after the next acquisition.</summary>
    private Guid _token = Guid.NewGuid();

    private volatile Tenure? _tenure;

    private TimeoutSettings Times => Settings.TimeoutSettings;

    public override bool CheckLease() => _tenure?.Left > TimeSpan.Zero;

    public override Task<bool> Acquire() => Acquire(null);

    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback) => _turns.RunAsync("", async () =>
    {
        if (_tenure is { } held && held.TryKeep(leaseLostCallback)) return true;
        var tenure = new Tenure(Times.HeartbeatTimeout * 0.75, leaseLostCallback, TimeProvider.System);
        if (!await AskAsync(_token, Times.HeartbeatTimeout).ConfigureAwait(false)) return false;
        if (tenure.Left == TimeSpan.Zero) throw new LeaseTimeoutException($"The lease {Settings.LeaseName} was granted too late.");
        _ = RenewAsync(_tenure = tenure, _token);
        return true;
    }, _store.Life);

    public override Task<bool> Release() => _turns.RunAsync("", async () =>
    {
        _tenure?.End();
        (var token, _token) = (_token, Guid.NewGuid());
        // A renewal that arrived after the release would take the lease again, until its timeout.
        await (_tenure?.Renewal ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await AskAsync(token, TimeSpan.Zero).ConfigureAwait(false);
        return true;
    }, _store.Life);

    private async Task RenewAsync(Tenure tenure, Guid token)
    {
        Exception? cause = null;
        while (!_store.Life.IsCancellationRequested)
        {
            var pause = cause is null ? Times.HeartbeatInterval : Times.HeartbeatInterval / 10;
            await Task.Delay(TimeSpan.FromTicks(Math.Min(pause.Ticks, tenure.Left.Ticks))).ConfigureAwait(false);
            if (tenure.Left == TimeSpan.Zero) break;
            try
            {
                (var askedAt, cause) = (tenure.Now, null);
                tenure.Renewal = AskAsync(token, Times.HeartbeatTimeout);
                if (!await tenure.Renewal.WaitAsync(tenure.Left).ConfigureAwait(false)) break;
                tenure.Extend(askedAt);
            }
            catch (Exception failure)
            {
                cause = failure;
            }
        }

        if (!tenure.End() || _store.Life.IsCancellationRequested) return;
        var loss = new LeaseException($"The lease {Settings.LeaseName} is lost, because it was not renewed in time.", cause);
        system.Log.Warning(cause, "{0}", loss.Message);
        tenure.OnLost?.Invoke(loss);
    }

    private async Task<bool> AskAsync(Guid token, TimeSpan duration)
    {
        var partition = _store.PartitionOf(Settings.LeaseName);
        try
        {
            return (await SendAsync().WaitAsync(Times.OperationTimeout).ConfigureAwait(false)).Number == 1;
        }
        catch (TimeoutException failure)
        {
            throw new LeaseTimeoutException($"The shard of the lease {Settings.LeaseName} has not answered in time.", failure);
        }
        catch (IOException failure)
        {
            throw new LeaseException($"The lease {Settings.LeaseName}: {failure.Message}", failure);
        }

        Task<Reply> SendAsync()
        {
            var request = Request.Of("JOURNAL.LEASE", partition.Key, Settings.LeaseName, $"{Settings.OwnerName} {token}");
            return partition.CallForLeaseAsync(request.Add((long)duration.TotalMilliseconds), Times.OperationTimeout);
        }
    }
}
