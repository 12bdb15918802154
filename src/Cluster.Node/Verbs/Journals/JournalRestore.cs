using System.Net.Sockets;
using Akka.Persistence.Replicated.Client;
using Cluster.Node.Verbs.Archive;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// `archive restore --journal NAME`: a migration from the archive. Rewinding a live journal would use sequence numbers again under running
/// actors, so the target must be empty.
/// Invariant: the target is closed, or equals the archive at that moment, with the same sequence numbers, tags and offsets.
/// </summary>
internal static class JournalRestore
{
    public static Task<int> RunAsync(Recovery.RestoreJob job, Recovery.NamedData.Events named, CancellationToken cancellation) =>
        RunAsync(job.Moment, named.Journal, job.Address, job.NewName ?? named.Journal, Console.Out, cancellation);

    public static async Task<int> RunAsync(
        ArchivedMoment moment, string name, string address, string targetName, TextWriter output, CancellationToken cancellation)
    {
        using var life = new Lifetime(cancellation);
        try
        {
            // Reading the archive may take hours, so the address and the credentials are checked first.
            string port = await AdminClient.FindClientPortAsync(address, "--into", life.Token);
            var store = MigrationTarget.OpenStore(port, targetName, life.Token);
            string[] partitions = [.. MigrationTarget.OpenStore(port, name, life.Token).Partitions.Select(partition => partition.Key)];
            using var keys = await ArchivedKeys.ReadAsync(moment, ArchivedJournal.KeysOf(partitions), life.Token);
            var source = new ArchivedJournal(keys, partitions);
            if (source.IsClosed)
                throw new NodeRefusedException($"{name} was being dropped or migrated at {moment.Request}; choose another moment");
            if ((await source.IdsAsync()).Count == 0)
                throw new NodeRefusedException($"the archive has no journal {name} at {moment.Request}; nothing was changed");

            // The claim names the state, so that a run for another moment cannot continue this one.
            string state = $"{name} of cluster {moment.Archive.Root.Cluster} at {moment.Request} (record {keys.Records})";
            var target = await MigrationTarget.ClaimAsync(store, state, mayRepeat: true);
            using var progress = new ProgressLine(moment.Errors);
            var migration = new Migration(source, target, output, progress, life.Token);
            return await migration.RunAsync(follows: false) ? ExitCode.Ok : ExitCode.Failed;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or SocketException)
        {
            cancellation.ThrowIfCancellationRequested();
            moment.Errors.WriteLine($"cluster: {e.Message.ReplaceLineEndings(" ")}; the same command goes on from here");
            return ExitCode.Failed;
        }
    }
}
