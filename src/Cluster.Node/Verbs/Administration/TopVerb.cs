using System.CommandLine;
using Cluster.Platform;
using Cluster.Server.Api.Overview;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`top`: the console's overview in a terminal. Elsewhere it prints one frame.</summary>
internal static class TopVerb
{
    /// <summary>The alternate screen, without a cursor and without wrapping.</summary>
    private const string Enter = "\e[?1049h\e[?25l\e[?7l", Leave = "\e[?7h\e[?25h\e[?1049l";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8), KeyPoll = TimeSpan.FromMilliseconds(100);

    public static Command Create()
    {
        var (http, json) = (SharedOptions.Http(), SharedOptions.Json());
        var once = new Option<bool>("--once") { Description = "Prints the overview once, as it does if the output is no terminal." };
        var command = new Command("top", "Shows the health and load of a running cluster, until you press q.") { http, once, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var (node, output) = (AdminClient.UrlOf(parsed.GetValue(http)!), parsed.InvocationConfiguration.Output);
            var overview = await AskAsync(node, cancellation).ConfigureAwait(false);
            bool isTerminal = !Console.IsOutputRedirected && ProcessCalls.TryUseEscapes();
            if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(overview));
            else if (isTerminal && !parsed.GetValue(once)) await FollowAsync(node, overview, output).ConfigureAwait(false);
            else output.WriteLine(string.Join('\n', new TopText(int.MaxValue, int.MaxValue, hasColours: false).Of(overview)));
            return ExitCode.Ok;
        });
        return command;
    }

    private static Task<OverviewDocument> AskAsync(Uri node, CancellationToken cancellation) =>
        AdminClient.AskAsync<OverviewDocument>(node, HttpMethod.Get, "/api/overview?seconds=40", Patience, cancellation);

    private static async Task FollowAsync(Uri node, OverviewDocument overview, TextWriter output)
    {
        using var quit = new CancellationTokenSource();
        using var signals = new StopSignals(quit.Token);
        using var timer = new PeriodicTimer(KeyPoll);
        var (at, failure, drawn) = (DateTime.Now, (string?)null, ((int, int)?)null);
        var next = NextAsync();
        output.Write(Enter);
        try
        {
            for (; !signals.Token.IsCancellationRequested && !IsQuitPressed(); await timer.WaitForNextTickAsync().ConfigureAwait(false))
            {
                if (next.IsCompleted && !next.IsCanceled)
                {
                    (var fresh, failure) = await next.ConfigureAwait(false);
                    (overview, at, drawn, next) = (fresh ?? overview, fresh is null ? at : DateTime.Now, null, NextAsync());
                }

                var (width, height) = (Console.WindowWidth, Console.WindowHeight) is ( > 0, > 0) size ? size : (80, 24);
                if (drawn == (width, height)) continue;
                drawn = (width, height);
                var text = new TopText(width, height, hasColours: Environment.GetEnvironmentVariable("NO_COLOR") is null or "");
                var lines = text.Of(overview, failure is null ? null : $"OLD DATA from {at:HH:mm:ss}: {failure}");
                output.Write($"\e[H{string.Join("\e[K\n", lines)}\e[J");
            }
        }
        finally
        {
            await quit.CancelAsync().ConfigureAwait(false);
            output.Write(Leave);
        }

        async Task<(OverviewDocument?, string?)> NextAsync()
        {
            await Task.Delay(NodeRecorder.Interval, signals.Token).ConfigureAwait(false);
            try
            {
                return (await AskAsync(node, signals.Token).ConfigureAwait(false), null);
            }
            catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
            {
                return (null, e.Message);
            }
        }
    }

    private static bool IsQuitPressed() => !Console.IsInputRedirected && Console.KeyAvailable && Console.ReadKey(true).Key == ConsoleKey.Q;
}
