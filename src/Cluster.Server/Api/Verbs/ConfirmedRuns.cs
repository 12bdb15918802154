using System.Diagnostics;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Verbs;

/// <summary>A confirmed change whose client has left before the reply.</summary>
/// <param name="Subject">Such as "restart".</param>
/// <param name="Problem">Why it has not done all that was asked.</param>
/// <param name="Notes">What the user must do next, such as restart an actor.</param>
internal sealed record RunReport(Guid Id, string Subject, bool IsRunning, string? Problem = null, string[]? Notes = null);

/// <summary>The reply of a confirmed change that can report a failure, or further steps.</summary>
internal interface IRunOutcome
{
    string? FindProblem();

    string[] FindNotes() => [];
}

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

    private volatile bool _areEnded;

    /// <summary>For a node that is about to close its ports. Until then it serves, so a run may still finish.</summary>
    public void EndAll() => _areEnded = true;

    /// <summary>Makes a route's handler outlive its request. <see cref="ConsoleRequest.Aborted"/> then tells it to end early.</summary>
    public Func<ConsoleRequest, Task<T>> Of<T>(string subject, Func<ConsoleRequest, Task<T>> handle) =>
        request => RunAsync(request, new(request.Caller, subject), handle);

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

    private async Task<T> RunAsync<T>(ConsoleRequest request, Run run, Func<ConsoleRequest, Task<T>> handle)
    {
        var connection = request.Aborted;
        using var leaving = connection.Register(() => Keep(run));
        using var early = new CancellationTokenSource();
        request.Context.RequestAborted = early.Token;
        string? cause = null;
        string? problem = "it has failed, so read the node's log";
        string[]? notes = null;
        try
        {
            var work = handle(request);
            cause = await WatchAsync(request, work).ConfigureAwait(false);
            if (cause is not null) await early.CancelAsync().ConfigureAwait(false);
            var reply = await work.ConfigureAwait(false);
            var outcome = reply as IRunOutcome;
            problem = outcome?.FindProblem();
            notes = outcome?.FindNotes();
            return reply;
        }
        catch (Exception e) when (e is OperationCanceledException or RequestRefusedException && cause is not null)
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
            lock (_unattended) run.End(problem, notes);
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
            if (_areEnded) return "this node stops";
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

        public void End(string? problem, string[]? notes)
        {
            Report = Report with { IsRunning = false, Problem = problem, Notes = notes };
            SinceEnd.Start();
        }
    }
}
