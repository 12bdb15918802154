using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Shards.Followers.Repair;

/// <summary>Decides which damaged ranges are being repaired, and repeats failed attempts with a growing pause.</summary>
/// <param name="begin">Gets the number of the range's failed attempts.</param>
internal sealed class RepairSchedule(DamageList damage, IShardLogger logger, Func<DamagedRange, int, RepairAttempt> begin)
{
    /// <summary>Twice as many if clients wait for them.</summary>
    private const int AttemptsMax = 2;

    /// <summary>No attempt begins beside ranges of this size, because each takes several times its size in memory.</summary>
    private const int BytesMax = 4 << 20;

    private const long PauseMicros = 250_000;
    private const int DoublingsMax = 7;

    private readonly List<RepairAttempt> _attempts = [];
    private readonly Dictionary<DamagedRange, (int Count, long RetryAt, string? Reported)> _failures = [];

    /// <summary>Every range has had a whole attempt since the last <see cref="Restart"/>.</summary>
    public bool HasTriedAll => damage.Ranges.All(range => _failures.GetValueOrDefault(range).Count > 0);

    public bool IsIdle => _attempts.Count + _failures.Count == 0;

    public void Receive(Guid from, RepairAnswer answer) => _attempts.ForEach(attempt => attempt.Receive(from, answer));

    /// <summary>Another replica has come within reach.</summary>
    public void Restart()
    {
        _attempts.Clear();
        foreach (var (range, failures) in _failures) _failures[range] = (0, 0, failures.Reported);
    }

    public void Continue(Lsn commit, long now)
    {
        foreach (var attempt in _attempts.ToArray().Where(attempt => !attempt.Continue(commit, now)))
        {
            _attempts.Remove(attempt);
            if (!attempt.Range.IsOver) Fail(attempt, now);
        }

        foreach (var range in _failures.Keys.Where(static range => range.IsOver).ToArray())
        {
            _failures.Remove(range);
            logger.Info("the damage in {Range} is repaired", range.ToString());
        }

        var due = damage.Ranges.Where(range => range.IsAwaited || now >= _failures.GetValueOrDefault(range).RetryAt);
        foreach (var range in due.OrderBy(range => range.IsAwaited ? -1 : _failures.GetValueOrDefault(range).Count))
        {
            if (_attempts.Count >= (range.IsAwaited ? 2 : 1) * AttemptsMax || _attempts.Sum(attempt => attempt.Range.Bytes) > BytesMax)
                break;
            if (_attempts.Exists(attempt => attempt.Range == range)) continue;
            if (_failures.TryAdd(range, default)) logger.Warning("found damage in {Range}: check this disk", range.ToString());
            _attempts.Add(begin(range, _failures[range].Count));
            _attempts[^1].Continue(commit, now);
        }
    }

    private void Fail(RepairAttempt attempt, long now)
    {
        var range = attempt.Range;
        var (count, _, reported) = _failures[range];
        if (attempt.ArchiveFailure is { } cause)
            logger.Warning("the archive cannot be read for the repair of {Range}: {Cause}", range.ToString(), cause);
        const string Template = "no {Asked} has an intact copy of {Range}. {Outlook}";
        string outlook = range.IsSalvaged
            ? "All its live values are safe, and a merge will replace the file"
            : $"The repair is tried again (docs/operations/repair.md). {range.Loss}";
        object[] fields = [attempt.HasTimedOut ? "reachable replica" : "replica", range.ToString(), outlook];
        string text = IShardLogger.TextOf(Template, fields);
        if (text != reported && range.IsSalvaged) logger.Info(Template, fields);
        else if (text != reported) logger.Error(null, Template, fields);
        _failures[range] = (count + 1, now + (PauseMicros << Math.Min(count, DoublingsMax)), text);
        (range.IsAwaited, range.AllHaveAnswered) = (false, !attempt.HasTimedOut && !attempt.AwaitsUpgrade);
        damage.GiveUp(range);
    }
}
