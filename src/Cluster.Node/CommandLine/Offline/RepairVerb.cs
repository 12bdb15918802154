using System.CommandLine;
using Cluster.Storage.Log;
using Cluster.Storage.Repair;
using Cluster.Storage.State;

namespace Cluster.Node.CommandLine;

/// <summary>
/// `repair --data DIR --shard N [--accept-loss]`: truncates a log before the damage, keeps a backup and reports the loss.
/// </summary>
internal static class RepairVerb
{
    public static Command Create()
    {
        var data = OfflineData.Folder();
        var shard = OfflineData.Shard();
        shard.Required = true;
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Lets the replica vote immediately, although it may lack acknowledged records. "
                + "Use only if no majority of intact replicas remains.",
        };
        var command = new Command("repair",
            "Truncates a shard's log before the damage. The node must be stopped.") { data, shard, acceptLoss };
        command.SetAction((parsed, cancellation) =>
        {
            string folder = Path.GetFullPath(parsed.GetValue(data)!);
            var output = parsed.InvocationConfiguration.Output;
            var errors = parsed.InvocationConfiguration.Error;
            return Task.FromResult(OfflineData.Run(folder, onlyLooks: false, errors, cancellation, token =>
            {
                using var progress = new ProgressLine(errors);
                return Repair(folder, parsed.GetValue(shard)!, parsed.GetValue(acceptLoss), output, progress, token);
            }));
        });
        return command;
    }

    private static int Repair(
        string dataFolder, string shard, bool acceptLoss, TextWriter output, ProgressLine progress, CancellationToken cancellation)
    {
        string folder = OfflineData.Select(dataFolder, shard)[0];
        using var writers = new WriterPool(1);
        var environment = StorageEnvironment.ForProcess(writers);
        var node = NodeStateFile.Inspect(environment.Files, dataFolder) is null
            ? null
            : NodeStateFile.Open(dataFolder, environment, Guid.Empty);
        var report = LogRepair.Run(
            environment, folder, acceptLoss, (done, total) => progress.Show(Path.GetFileName(folder), done, total), cancellation);
        progress.Dispose();

        // A negative incarnation in node.state means that the node ran with the replica in doubt, or discarded it.
        int number = OfflineData.NumberOf(shard);
        if (node?.Find(number) is { Incarnation: < 0 } state)
        {
            if (!acceptLoss) report = report with { Counts = false };
            else if (report.Kept.IsNone) throw new LogRepairException($"{folder} has no records: restore the original folder first");
            else
            {
                Save(node, number, state with { Incarnation = -state.Incarnation });
                output.WriteLine($"{NodeStateFile.FileName}: restored the replica's incarnation {-state.Incarnation}");
            }
        }

        if (report.CopyFolder is null)
        {
            output.WriteLine(report.Counts
                ? $"{Path.GetFileName(folder)}: nothing to repair, the log is intact up to LSN {report.Kept}"
                : $"{Path.GetFileName(folder)}: the log is intact up to LSN {report.Kept}, but may lack acknowledged records. "
                    + "The replica cannot vote until a leader readmits it or you use --accept-loss");
            return ExitCode.Ok;
        }

        output.WriteLine($"{Path.GetFileName(folder)}: kept up to LSN {report.Kept}; the original files are saved in {report.CopyFolder}");
        if (!report.LostFrom.IsNone) output.WriteLine($"lost: LSN {report.LostFrom} to {report.LostThrough}");
        if (report.StateRebuilt)
            output.WriteLine("the state file was rebuilt from the log: records missing at the end of the log cannot be detected");
        output.WriteLine(report.Counts
            ? "the replica can vote immediately: acknowledged records lost here are lost permanently unless another replica has them"
            : "the replica cannot vote until a leader readmits it");
        return ExitCode.Ok;
    }

    private static void Save(NodeStateFile node, int shard, ShardReplicaState state)
    {
        var saved = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Save(shard, state, saved.SetResult);
        if (saved.Task.GetAwaiter().GetResult() is { } error) throw error;
    }
}
