using System.CommandLine;
using Cluster.Actors.Membership.Recovery;
using Cluster.Storage.Log;

namespace Cluster.Node.CommandLine;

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
            Description = "A node that is gone for good, by name or id; repeated or separated by commas. Every node that does not go on has to be named.",
            HelpName = "NODE",
            DefaultValueFactory = _ => [],
        };
        var with = new Option<string[]>("--with")
        {
            Description = "With several survivors: the reports of all of them, the same on each.",
            HelpName = "FILE",
            DefaultValueFactory = _ => [],
        };
        var report = new Option<string?>("--report") { Description = "Only writes down what this node has, for --with.", HelpName = "FILE" };
        var acceptLoss = new Option<bool>("--accept-loss") { Description = "Does it. Without this it is only said what would be done, and what may be lost." };
        var command = new Command("unsafe-recover", "Lets a node that does not run go on without nodes that are gone for good. Acknowledged writes may be lost.") { data, givenUp, with, report, acceptLoss };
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

                string[] names = [.. parsed.GetValue(givenUp)!.SelectMany(name => name.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))];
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
