using System.CommandLine;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage.Log;
using Cluster.Storage.Threading;

namespace Cluster.Node.Verbs.Offline;

/// <summary>
/// `unsafe-recover --data DIR --give-up NODE… [--with FILE…] [--accept-loss]`: the last resort after a majority of the nodes is permanently
/// lost.
/// </summary>
internal static class UnsafeRecoverVerb
{
    public static Command Create()
    {
        var data = OfflineData.Folder();
        var givenUp = new Option<string[]>("--give-up")
        {
            Description =
                "Name or id of a permanently lost node; repeat the option or separate with commas. List every node that is not a survivor.",
            HelpName = "NODE",
            DefaultValueFactory = _ => [],
        };
        var with = new Option<string[]>("--with")
        {
            Description = "With several survivors: the reports of all survivors. Use the same files on each.",
            HelpName = "FILE",
            DefaultValueFactory = _ => [],
        };
        var report = new Option<string?>("--report")
        {
            Description = "Only writes this node's report, for use with --with.",
            HelpName = "FILE",
        };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Performs the recovery. Without it, only shows the plan and what may be lost.",
        };
        var command = new Command("unsafe-recover", "Recovers a stopped node so that it can run without permanently lost nodes. "
            + "Acknowledged writes may be lost.") { data, givenUp, with, report, acceptLoss };
        command.SetAction((parsed, cancellation) =>
        {
            string folder = Path.GetFullPath(parsed.GetValue(data)!);
            return Task.FromResult(OfflineData.Run(folder, onlyLooks: false, parsed.InvocationConfiguration.Error, cancellation, token =>
            {
                using var writers = new WriterPool(1);
                var recovery = new UnsafeRecovery(folder, parsed.InvocationConfiguration.Output, StorageEnvironment.ForProcess(writers));
                if (parsed.GetValue(report) is { } file)
                {
                    recovery.WriteReport(file);
                    return ExitCode.Ok;
                }

                string[] names = [.. parsed.GetValue(givenUp)!.SelectMany(name =>
                    name.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))];
                try
                {
                    return recovery.Run(names, parsed.GetValue(with)!, parsed.GetValue(acceptLoss), token) ? ExitCode.Ok : ExitCode.Failed;
                }
                catch (RecoveryRefusedException refused)
                {
                    throw new NodeRefusedException(refused.Message);
                }
            }));
        });
        return command;
    }
}
