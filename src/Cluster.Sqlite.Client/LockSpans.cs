using System.Diagnostics;
using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>What a request has had to do with the write lock.</summary>
/// <param name="Holder">The W3C trace parent of the transaction that had the lock when the wait began.</param>
/// <param name="IsHeld">The stream has the lock after the request.</param>
internal readonly record struct LockNews(TimeSpan Waited, string? Holder, bool IsHeld);

/// <summary>The spans in which one session waits for the write lock, and holds it across requests. One thread at a time.</summary>
internal sealed class LockSpans(string database)
{
    private ActivityContext _caller;
    private (ActivityContext Parent, DateTime Since)? _hold;

    /// <summary>Names the running command to those that will wait for its lock. Null while nothing records it.</summary>
    public static string? CurrentTrace =>
        Activity.Current is { Recorded: true, IdFormat: ActivityIdFormat.W3C } span && span.Source == Operation.Source ? span.Id : null;

    /// <param name="caller">The span around the command. A hold outlasts its first command, so this is its parent.</param>
    public void BeginCommand(ActivityContext caller) => _caller = caller;

    /// <summary>For the queue inside the process, which knows no holder.</summary>
    public async Task<T> TimeAsync<T>(Func<Task<T>> queue)
    {
        const int NoticeableMillis = 1;
        long start = Stopwatch.GetTimestamp();
        try
        {
            return await queue().ConfigureAwait(false);
        }
        finally
        {
            var waited = Stopwatch.GetElapsedTime(start);
            if (waited.TotalMilliseconds >= NoticeableMillis) ReportWait(waited, holder: null);
        }
    }

    /// <summary>Call after each reply.</summary>
    public void Note(LockNews news)
    {
        if (news.Waited > TimeSpan.Zero) ReportWait(news.Waited, news.Holder);
        if (news.IsHeld) _hold ??= (_caller, DateTime.UtcNow);
        else EndHold();
    }

    public void EndHold()
    {
        if (_hold is not var (parent, since)) return;
        _hold = null;
        Report("hold write lock", parent, since, links: null);
    }

    private void ReportWait(TimeSpan waited, string? holder)
    {
        ActivityLink[]? links = ActivityContext.TryParse(holder, null, isRemote: true, out var other) ? [new(other)] : null;
        Report("wait for write lock", Activity.Current?.Context ?? default, DateTime.UtcNow - waited, links);
    }

    private void Report(string title, ActivityContext parent, DateTime start, ActivityLink[]? links)
    {
        if (!Operation.Source.HasListeners()) return;
        var tags = new TagList { { "db.system.name", "sqlite" }, { "db.namespace", database } };
        Operation.Source.StartActivity($"{title} {database}", ActivityKind.Internal, parent, tags, links, start)?.Dispose();
    }
}
