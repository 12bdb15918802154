using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Verbs;

/// <param name="ExitCode">Null if the node has ended the process.</param>
/// <param name="Notes">Its errors and warnings, and why the node has ended it.</param>
internal sealed record VerbOutcome(int? ExitCode, string[] Notes)
{
    public string DescribeFailure() => Notes is [] ? $"its exit code is {ExitCode}" : string.Join("; ", Notes);
}

/// <summary>Runs a verb in a process of its own, for one request and with its caller's credentials. RequestAborted ends it.</summary>
internal sealed class VerbRun(ConsoleRequest request, StartVerb? start)
{
    private const int NotesMax = 50;
    private const string NotePrefix = "cluster: ";

    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Proxies give up a reply that stays silent for a minute.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    private readonly List<string> _notes = [];

    /// <summary>Gets the memory of the process in bytes, and says why it must end now, or returns null.</summary>
    public Func<long, string?> WhyEnd { get; init; } = static _ => null;

    /// <summary>For a route that runs a verb. Its reply may begin with line breaks.</summary>
    public static RequestDelegate Replying<T>(Func<ConsoleRequest, Task<T>> handle) => async context =>
    {
        context.Response.ContentType = HttpExchange.JsonType;
        try
        {
            var document = await handle(new ConsoleRequest(context)).ConfigureAwait(false);
            await JsonSerializer.SerializeAsync(context.Response.Body, document, ApiJson.Compact).ConfigureAwait(false);
        }
        catch (RequestRefusedException e) when (!context.Response.HasStarted)
        {
            await context.FailAsync(e.Status, e.Message).ConfigureAwait(false);
        }
    };

    /// <summary>One word, so that no value is taken for an option.</summary>
    public static string Option(string name, string value) => value.Length == 0 || value.Contains('\0', StringComparison.Ordinal)
        ? throw ConsoleRequest.Invalid($"{name}: expected a text that is not empty and has no zero byte")
        : $"--{name}={value}";

    /// <param name="takeLine">Gets each line of its output.</param>
    public async Task<VerbOutcome> RunAsync(VerbOrder order, Action<string> takeLine)
    {
        using var process = Start(order);
        var ended = Task.WhenAll(
            ReadAsync(process, process.StandardOutput, takeLine), ReadAsync(process, process.StandardError, Note),
            process.WaitForExitAsync());
        string? cause;
        try
        {
            cause = await WatchAsync(process, ended).ConfigureAwait(false);
        }
        finally
        {
            process.Kill();
            await ended.ConfigureAwait(false);
        }

        return cause is null ? new(process.ExitCode, [.. _notes]) : new(ExitCode: null, [.. _notes, cause]);
    }

    private static async Task ReadAsync(Process process, StreamReader lines, Action<string> take)
    {
        try
        {
            while (await lines.ReadLineAsync().ConfigureAwait(false) is { } line) take(line);
        }
        catch
        {
            process.Kill(); // It would block on a pipe that nobody reads.
            throw;
        }
    }

    private static long MemoryOf(Process process)
    {
        try
        {
            process.Refresh();
            return process.WorkingSet64;
        }
        catch (InvalidOperationException)
        {
            return 0; // It has just exited.
        }
    }

    private Process Start(VerbOrder order)
    {
        if (start is null)
            throw new RequestRefusedException(Status404NotFound, "this node is embedded in an application: use the command line");
        var caller = request.Caller;
        var credentials = caller.Password is { } password ? new VerbCredentials(caller.Name, Encoding.UTF8.GetString(password)) : null;
        try
        {
            return start(order with { Credentials = credentials });
        }
        catch (Win32Exception e)
        {
            throw new RequestRefusedException(Status503ServiceUnavailable, $"this node cannot run its program: {e.Message}");
        }
    }

    /// <summary>Returns null once the process has ended by itself.</summary>
    private async Task<string?> WatchAsync(Process process, Task ended)
    {
        var silence = Stopwatch.StartNew();
        while (true)
        {
            await ended.WaitAsync(WatchInterval, request.Aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ended.IsCompleted) return null;
            if (WhyEnd(MemoryOf(process)) is { } cause) return cause;
            request.Aborted.ThrowIfCancellationRequested(); // Second, because a node's own restart also aborts, and has a reply.
            if (silence.Elapsed < SilenceMax) continue;
            await request.Context.Response.WriteAsync("\n", request.Aborted).ConfigureAwait(false);
            silence.Restart();
        }
    }

    private void Note(string line)
    {
        if (_notes.Count == NotesMax) _notes.RemoveAt(0);
        _notes.Add(line.StartsWith(NotePrefix, StringComparison.Ordinal) ? line[NotePrefix.Length..] : line);
    }
}
