using System.Diagnostics;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Verbs;

/// <summary>A confirmed change whose client has left before the reply.</summary>
/// <param name="Subject">Such as "restart".</param>
/// <param name="Problem">Why it has not done all that was asked.</param>
internal sealed record RunReport(Guid Id, string Subject, bool IsRunning, string? Problem = null);

/// <summary>
/// Runs the changes that callers have confirmed. Each goes on if its client leaves, and then keeps its outcome for that user.
/// Invariant: a run ends early only if its caller is no longer admitted, or if this node stops. A crash forgets the outcomes.
/// </summary>
internal sealed class ConfirmedRuns
{
    private const int EndedMax = 64;

    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100), OutcomeLifetime = TimeSpan.FromMinutes(10);

    /// <summary>Those whose clients have left, the oldest first.</summary>
    private readonly List<Run> _unattended = [];

    public Func<bool> IsStopping { private get; set; } = static () => false;

    /// <summary>Makes a route's handler outlive its request. <see cref="ConsoleRequest.Aborted"/> then tells it to end early.</summary>
    /// <param name="problemOf">For a reply that can report a failure.</param>
    public Func<ConsoleRequest, Task<T>> Of<T>(string subject, Func<ConsoleRequest, Task<T>> handle, Func<T, string?>? problemOf = null) =>
        request => RunAsync(request, new(request.Caller, subject), handle, problemOf);

    /// <summary>Null if that user has none.</summary>
    public RunReport[]? ReportsFor(Caller caller)
    {
        lock (_unattended)
        {
            _unattended.RemoveAll(run => run.SinceEnd.Elapsed > OutcomeLifetime);
            var own = _unattended.FindAll(run => run.Caller.User == caller.User && run.Caller.Name == caller.Name);
            return own is [] ? null : [.. own.Select(run => run.Report)];
        }
    }

    private async Task<T> RunAsync<T>(ConsoleRequest request, Run run, Func<ConsoleRequest, Task<T>> handle, Func<T, string?>? problemOf)
    {
        var connection = request.Aborted;
        using var leaving = connection.Register(() => Keep(run));
        using var early = new CancellationTokenSource();
        request.Context.RequestAborted = early.Token;
        string? cause = null;
        string? problem = "it has failed, so read the node's log";
        try
        {
            var work = handle(request);
            cause = await WatchAsync(request, work).ConfigureAwait(false);
            if (cause is not null) await early.CancelAsync().ConfigureAwait(false);
            var reply = await work.ConfigureAwait(false);
            problem = problemOf?.Invoke(reply);
            return reply;
        }
        catch (OperationCanceledException) when (cause is not null)
        {
            problem = $"{cause}, and only a part may be done";
            throw new RequestRefusedException(Status503ServiceUnavailable, problem);
        }
        catch (RequestRefusedException e)
        {
            problem = e.Message;
            throw;
        }
        finally
        {
            request.Context.RequestAborted = connection;
            lock (_unattended) run.End(problem);
        }
    }

    /// <summary>Returns why the work must end early, or null once it has ended by itself.</summary>
    private async Task<string?> WatchAsync(ConsoleRequest request, Task work)
    {
        var right = HttpRoute.Of(request.Context)!.Needs;
        while (!work.IsCompleted)
        {
            // The guard ends a request by closing its connection, which the work does not notice.
            if (!request.Caller.IsValid() || !request.Caller.Has(right)) return "the caller is no longer admitted";
            if (IsStopping()) return "this node stops";
            await work.WaitAsync(WatchInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return null;
    }

    private void Keep(Run run)
    {
        lock (_unattended)
        {
            var ended = _unattended.FindAll(other => !other.Report.IsRunning);
            if (ended.Count >= EndedMax) _unattended.Remove(ended[0]);
            _unattended.Add(run);
        }
    }

    private sealed class Run(Caller caller, string subject)
    {
        public Caller Caller => caller;

        public RunReport Report { get; private set; } = new(Guid.NewGuid(), subject, IsRunning: true);

        public Stopwatch SinceEnd { get; } = new();

        public void End(string? problem)
        {
            Report = Report with { IsRunning = false, Problem = problem };
            SinceEnd.Start();
        }
    }
}
