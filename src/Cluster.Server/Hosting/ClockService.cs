using Cluster.Actors.Dispatch;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Server.Resources;
using Cluster.Shards.Clocks;
using Cluster.Shards.Status;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Time;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>Runs the node's clocks: ticks them, logs what changes, and keeps their state in the data folder.</summary>
internal sealed class ClockService : IAsyncDisposable
{
    private const string Unsaved = $"{ClockState.FileName} cannot be saved";
    private const long SaveMicros = 60_000_000, RetryMicros = 5_000_000;
    private const long WaitWarningMicros = 10_000_000;
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    private readonly NodeClocks _clocks;
    private readonly NodeStorage _storage;
    private readonly ILogger _log;
    private readonly LastingFailures _failures;
    private readonly Guid _boot;
    private readonly PeriodicTimer _timer = new(TickInterval, ThreadTimers.OfSystem);
    private readonly Task _running;
    private Task _saving = Task.CompletedTask;
    private ClockState? _saved;
    private volatile bool _isUnsaved;
    private volatile Action? _wakeShards;

    public ClockService(NodeClocks clocks, NodeStorage storage, LastingFailures failures, ILogger log)
    {
        (_clocks, _storage, _failures, _log) = (clocks, storage, failures, log);
        _boot = BootClock.Instance is null ? Guid.Empty : CurrentPlatform.BootClockId(storage.Environment.BootId);
        try
        {
            if (ClockState.Load(storage.Environment.Files, storage.Folder) is { } saved) clocks.Restore(saved, _boot);
        }
        catch (StateFileException damaged)
        {
            log.LogWarning("{Cause}; the node learns the time from its peers and its logs, and writes the file again", damaged.Message);
        }

        _running = RunAsync();
    }

    /// <summary>Registers the callback that wakes the shards when the clock state changes.</summary>
    public void Attach(Action wakeShards) => _wakeShards = wakeShards;

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _running.ConfigureAwait(false);
        await _saving.ConfigureAwait(false);
        if (_clocks.State(_boot) is { } state) Save(state);
    }

    private async Task RunAsync()
    {
        var before = (_clocks.Verdict, _clocks.Hybrid.Leaps, _clocks.IsAgreed);
        long? warnAt = null;
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            _clocks.Tick();
            var now = (_clocks.Verdict, _clocks.Hybrid.Leaps, _clocks.IsAgreed);
            if (now != before) _wakeShards?.Invoke();
            if (now.Verdict != before.Verdict) LogVerdict(now.Verdict);
            if (now.Leaps.Sum - before.Leaps.Sum is var leap && Math.Abs(leap) > _clocks.Hybrid.SkewMax)
                _log.LogWarning(
                    "the time of day jumped by {Seconds:0.0} s; timestamps follow the jump, times to live are unaffected", leap / 1e6);
            before = now;
            SaveIfDue();
            if (now.IsAgreed || _wakeShards is null) continue;
            warnAt ??= _clocks.Hybrid.Steady + WaitWarningMicros;
            if (_clocks.Hybrid.Steady < warnAt) continue;
            warnAt = long.MaxValue;
            _log.LogWarning(
                "this node leads no shard until the wall clocks of a majority of the nodes agree: "
                + "start the other nodes, see to errors about links with them, and set their clocks. "
                + "If they are lost, check this clock and restart with -D cluster.trust-clock=on");
        }
    }

    private void LogVerdict(ClockVerdict verdict)
    {
        if (verdict == ClockVerdict.Wrong)
            _log.LogError("the wall clock of this node is wrong: a majority agrees on another time. "
                + "The node transfers its leaderships and leads no shard until you correct the clock");
        else if (verdict == ClockVerdict.Doubtful)
            _log.LogWarning(
                "the wall clocks of the nodes differ, and no majority agrees: synchronize them; /api/replication shows each peer's skew");
        else
            _log.LogInformation("the wall clock of this node is within the permitted skew of its peers");
    }

    /// <summary>Saves on a separate thread, so that a hung disk does not stop the ticks.</summary>
    private void SaveIfDue()
    {
        if (!_saving.IsCompleted || _clocks.State(_boot) is not { } state) return;
        if (_saved is { } saved && saved.Leaps == state.Leaps && state.Steady - saved.Steady < (_isUnsaved ? RetryMicros : SaveMicros)
            && Math.Abs(state.Time - state.Steady - (saved.Time - saved.Steady)) < _clocks.Hybrid.SkewMax / 2) return;
        _saved = state;
        _saving = WorkerPool.Shared.RunAsync(() => Save(state));
    }

    private void Save(ClockState state)
    {
        try
        {
            state.Save(_storage.Environment.Files, _storage.Folder);
            _failures.Note(Unsaved, cause: null);
            _isUnsaved = false;
        }
        catch (StorageException failure)
        {
            _failures.Note(Unsaved, failure.Message);
            if (!_isUnsaved) _log.LogWarning("{File} was not saved: {Cause}", ClockState.FileName, failure.Message);
            _isUnsaved = true;
        }
    }
}
