using System.Diagnostics;
using Cluster.Hosting;
using Cluster.Shards.Status;
using Microsoft.Extensions.Logging;

namespace Cluster.TestKit;

/// <summary>What a node's process runs. It answers each line of its input with one line, and logs to the error stream.</summary>
internal static class NodeProgram
{
    public const string AskRole = "role", Stop = "stop";
    public const string Leads = "leads", Follows = "follows", Unsettled = "unsettled";

    /// <param name="files">HOCON. Later ones override earlier ones.</param>
    public static async Task<int> Main(string[] files)
    {
        using var logs = LoggerFactory.Create(logging => logging
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff ")));
        try
        {
            await using var node = await ClusterNode.StartAsync(Configure, logs).ConfigureAwait(false);
            await ObeyAsync(node).ConfigureAwait(false);
            return 0;
        }
        catch (ClusterNodeException e)
        {
            await Console.Error.WriteLineAsync(e.Message).ConfigureAwait(false);
            return 1;
        }

        void Configure(ClusterOptions options)
        {
            // These presets would override the files.
            (options.NodeName, options.DataDirectory) = (null, null);
            (options.Port, options.HttpPort, options.RemotingPort) = (null, null, null);
            options.WaitUntilReady = false;
            foreach (string file in files) options.ConfigFiles.Add(file);
        }
    }

    private static async Task ObeyAsync(ClusterNode node)
    {
        var ready = node.WaitUntilReadyAsync();
        while (await Console.In.ReadLineAsync().ConfigureAwait(false) is { } order)
        {
            if (order == Stop) return;
            if (ready.IsFaulted) await ready.ConfigureAwait(false);
            await Console.Out.WriteLineAsync(ready.IsCompleted ? RoleOf(node.Host!.Backend!.Directory) : Unsettled).ConfigureAwait(false);
        }

        // The tests have ended without stopping it.
        using var self = Process.GetCurrentProcess();
        self.Kill();
    }

    private static string RoleOf(ShardDirectory directory)
    {
        bool isSettled = directory.Serving.All(cell =>
            !cell.HasLocalReplica || cell is { Leadership.Leader: not null, State: ShardState.Leading or ShardState.Replicating });
        if (!isSettled) return Unsettled;
        return directory.Serving.First() is { HasLocalReplica: true, State: ShardState.Leading } ? Leads : Follows;
    }
}
