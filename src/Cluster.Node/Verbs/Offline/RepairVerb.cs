using System.CommandLine;
using Cluster.Storage.Log;
using Cluster.Storage.Repair;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using AcceptedLoss = Cluster.Shards.Replica.Opening.AcceptedLoss;

namespace Cluster.Node.Verbs.Offline;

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
            Description = "Lets the shard continue from the newest log on any node, although that may lack acknowledged records. "
                + "It has no effect while a majority of the replicas is intact.",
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
        // With other nodes the replica stays in doubt: only a roll call can show that no intact majority is left (R19).
        bool hasPeers = OfflineData.HasPeers(dataFolder);
        string name = Path.GetFileName(folder);
        var report = LogRepair.Run(
            environment, folder, acceptLoss && !hasPeers, (done, total) => progress.Show(name, done, total), cancellation);
        progress.Dispose();

        // A negative incarnation in node.state means that the node ran with the replica in doubt, or discarded it.
        int number = OfflineData.NumberOf(shard);
        if (node?.Find(number) is { Incarnation: < 0 } state)
        {
            if (!acceptLoss || hasPeers) report = report with { Counts = false };
            else if (report.Kept.IsNone) throw new LogRepairException($"{folder} has no records: restore the original folder first");
            else
            {
                Save(node, number, state with { Incarnation = -state.Incarnation });
                output.WriteLine($"{NodeStateFile.FileName}: restored the replica's incarnation {-state.Incarnation}");
            }
        }

        if (acceptLoss && hasPeers) AcceptedLoss.Write(environment.Files, folder);
        output.WriteLine(
            report.CopyFolder is not null ? $"{name}: kept up to LSN {report.Kept}; the original files are saved in {report.CopyFolder}"
            : report.Counts ? $"{name}: nothing to repair, the log is intact up to LSN {report.Kept}"
            : $"{name}: the log is intact up to LSN {report.Kept}, but may lack acknowledged records");
        if (!report.LostFrom.IsNone) output.WriteLine($"lost: LSN {report.LostFrom} to {report.LostThrough}");
        if (!report.LostFrom.IsNone && !hasPeers) output.WriteLine("an archive keeps these records: see `cluster archive restore --help`");
        if (report.StateRebuilt)
            output.WriteLine("the state file was rebuilt from the log: records missing at the end of the log cannot be detected");
        if (hasPeers && acceptLoss)
            output.WriteLine("start all nodes: if no intact majority is left, the shard continues from the newest log on any of them");
        else if (hasPeers && !report.Counts)
            output.WriteLine("the replica cannot vote until a leader readmits it, or all other nodes confirm that it is the only copy");
        else if (!report.Counts || report.CopyFolder is not null)
            output.WriteLine("this is the only node: it serves what is left at its next start");
        return ExitCode.Ok;
    }

    private static void Save(NodeStateFile node, int shard, ShardReplicaState state)
    {
        var saved = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Save(shard, state, saved.SetResult);
        if (saved.Task.GetAwaiter().GetResult() is { } error) throw error;
    }
}
