using Cluster.Storage;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>Holds a replica's lease. Work under the lease is cancelled before the lease can expire for another process.</summary>
internal sealed class LeaseKeeper(string path, IReplicaStore store, SqliteReplicatorOptions options)
{
    /// <summary>The rest of the duration covers clock differences and requests in flight.</summary>
    private const double TrustedShare = 0.8;

    private readonly ReplicaLeases _leases = new(store, duration: options.LeaseDuration, time: options.Time);
    private readonly SemaphoreSlim _changing = new(1);
    private ReplicaLease? _lease;
    private volatile CancellationTokenSource? _held;
    private long _renewedAt;

    private TimeSpan RenewInterval => options.LeaseDuration / 4;

    /// <summary>Changes whenever another process may have written in between.</summary>
    public int Acquisitions { get; private set; }

    /// <summary>The clock is checked too, because timers fire late in a process that was paused.</summary>
    private bool IsHeld => _held is { IsCancellationRequested: false } && Remaining > TimeSpan.Zero;

    private TimeSpan Remaining => (options.LeaseDuration * TrustedShare) - options.Time.GetElapsedTime(Volatile.Read(ref _renewedAt));

    /// <exception cref="ReplicaLeaseException">Another process holds the lease.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        while (!IsHeld) await RenewAsync(cancellation).ConfigureAwait(false);
        var held = _held!.Token;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(held, cancellation);
        try
        {
            await work(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (held.IsCancellationRequested)
        {
            throw new IOException($"the lease on {store.Address} was not renewed in time", e);
        }
    }

    /// <summary>Renews the lease while this process has it.</summary>
    public async Task KeepAsync(CancellationToken stop)
    {
        await Task.Delay(RenewInterval, options.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await new RetryLoop(path, "lease renewal", options).Start(Renew, RenewInterval / 4, stop).ConfigureAwait(false);

        async Task<TimeSpan> Renew()
        {
            if (_lease is not null) await RenewAsync(stop).ConfigureAwait(false);
            return RenewInterval;
        }
    }

    /// <summary>Acquires the lease if this process does not have it.</summary>
    public async Task RenewAsync(CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_changing, cancellation).ConfigureAwait(false);
        long start = options.Time.GetTimestamp();
        bool isNew = _lease is null;
        try
        {
            _lease = await (isNew ? _leases.AcquireAsync(cancellation) : _leases.RenewAsync(_lease!, cancellation)).ConfigureAwait(false);
        }
        catch (ReplicaLeaseException)
        {
            _lease = null;
            _held?.Cancel();
            throw;
        }

        if (isNew)
        {
            Acquisitions++;
            options.Logger.LogInformation("{Path}: acquired the lease, generation {Generation}", path, _lease.Generation);
        }

        Volatile.Write(ref _renewedAt, start);
        if (_held is not { IsCancellationRequested: false }) _held = new CancellationTokenSource(Timeout.InfiniteTimeSpan, options.Time);
        _held.CancelAfter(TimeSpan.FromTicks(Math.Max(0, Remaining.Ticks)));
    }

    public async Task ReleaseAsync()
    {
        _held?.Cancel();
        if (_lease is null) return;
        using var timeout = new CancellationTokenSource(RenewInterval, options.Time);
        try
        {
            await _leases.ReleaseAsync(_lease, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is StorageException or OperationCanceledException)
        {
            options.Logger.LogWarning("{Path}: the lease was not released and will expire: {Reason}", path, e.Message);
        }
    }
}
