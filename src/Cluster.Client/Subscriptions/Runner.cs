using Cluster.Feed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Cluster.Client.Subscriptions;

internal interface IRunner : IHostedService
{
    Status Status { get; }

    /// <inheritdoc cref="Subscription.RebuildAsync"/>
    Task RebuildAsync(CancellationToken cancellation);
}

/// <summary>
/// One instance's part in a subscription (docs/design/subscriptions.md). It asks for the lease, and repeats deliveries while it has that.
/// No failure ends it.
/// </summary>
internal sealed class Runner<TChange, TWriter> : BackgroundService, IRunner
{
    /// <summary>An instance without the lease compares the stored definition with its own at each of these requests.</summary>
    private const int RequestsPerComparison = 10;

    private static readonly TimeSpan LeasePause = TimeSpan.FromSeconds(1), ReleasePatience = TimeSpan.FromSeconds(2);

    private readonly Definition<TChange, TWriter> _definition;
    private readonly IServiceProvider _services;
    private readonly FeedClient _feed;
    private readonly Lease _lease;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;

    /// <summary>The requests for the lease that were refused in a row.</summary>
    private int _refusals;

    /// <summary>The progress had a cursor when this instance last compared it.</summary>
    private bool _hasCursor;

    public Runner(Definition<TChange, TWriter> definition, ClusterClient client, IServiceProvider services)
    {
        _definition = definition;
        _services = services;
        _feed = client.CreateFeed(definition.Slot, takesEdits: false, definition.Source.Feed, Path.GetTempFileName);
        _lease = new(client, definition.Name);
        _clock = services.GetService<TimeProvider>() ?? TimeProvider.System;
        _log = client.Log;
        Status = new(definition.Name, _log, _clock) { Rules = () => definition.Rules };
    }

    public Status Status { get; }

    public async Task RebuildAsync(CancellationToken cancellation)
    {
        var keeper = new ProgressKeeper<TWriter>(_definition.Target, _services, Status);
        do await keeper.LoadAsync(cancellation).ConfigureAwait(false);
        while (!await keeper.TryStoreAsync(new(_definition.SourceText), cancellation).ConfigureAwait(false));
    }

    public override void Dispose()
    {
        base.Dispose();
        _feed.Dispose();
        Status.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
            await TryAsync(() => CompeteAsync(stoppingToken), stoppingToken).ConfigureAwait(false);
    }

    /// <summary>Runs work that returns the pause after it.</summary>
    private async Task TryAsync(Func<Task<TimeSpan>> work, CancellationToken cancellation)
    {
        TimeSpan pause;
        try
        {
            pause = await work().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (cancellation.IsCancellationRequested) return;
            pause = Status.Fail(failure);
        }

        await Task.Delay(pause, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<TimeSpan> CompeteAsync(CancellationToken stopping)
    {
        if (await _lease.TryTakeAsync(stopping).ConfigureAwait(false)) await RunAsync(stopping).ConfigureAwait(false);
        else await StandByAsync(stopping).ConfigureAwait(false);
        return LeasePause;
    }

    /// <summary>Two services that have chosen the same name would otherwise leave one of them idle and healthy.</summary>
    private async Task StandByAsync(CancellationToken stopping)
    {
        bool compares = _refusals + 1 >= RequestsPerComparison;
        if (compares || (_definition.IsFromNow && !_hasCursor))
        {
            string? text = await _definition.Target.ReadAsync(stopping).ConfigureAwait(false);
            var stored = text is null ? null : Progress.Parse(text);
            bool isOwn = stored?.Source == _definition.SourceText;
            _hasCursor = isOwn && stored?.Cursor is not null;
            if (compares && !isOwn)
            {
                throw new InvalidOperationException("Another instance has its lease, but has stored no progress for this source and "
                    + "target. That instance fails, or has another subscription with the same name.");
            }
        }

        _refusals = (_refusals + 1) % RequestsPerComparison;

        // Without a copy, the changes before the first cursor are left out.
        if (_definition.IsFromNow && !_hasCursor) Status.AwaitStart();
        else Status.StandBy();
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        _refusals = 0;
        using var held = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var keeping = _lease.KeepAsync(held);
        Status.Begin();
        while (!held.IsCancellationRequested)
        {
            var keeper = new ProgressKeeper<TWriter>(_definition.Target, _services, Status) { Check = _definition.RefuseOwnSource };
            var delivery = new Delivery<TChange, TWriter>(_definition, _feed, keeper, Status, _clock);
            await TryAsync(() => delivery.RunAsync(held.Token), held.Token).ConfigureAwait(false);
        }

        Status.End();
        await keeping.ConfigureAwait(false);
        if (!stopping.IsCancellationRequested)
        {
            _log.LostLease(_definition.Name, _lease.Failure);
            return;
        }

        // A lease that cannot be released ends by itself.
        await _lease.ReleaseAsync().WaitAsync(ReleasePatience, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
