using System.Net.Sockets;
using Akka.Persistence.Replicated.Client;
using Cluster.Commands.Journals;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// `archive restore --journal NAME` (docs/design/journal.md#restore-and-undo). Events keep their sequence numbers, tags and offsets.
/// An empty journal gets them by a migration, and so is closed until it equals the archive. Any other gets what is missing, id by id.
/// </summary>
internal sealed class JournalRestore(RestoreJob job, ArchivedJournal past, Store store, CancellationToken stop)
{
    /// <summary>Events that return have their old offsets, which running queries have passed.</summary>
    public const string Advice = "restart each actor that has recovered without these events, and rebuild each projection that lacks them";

    private const int IdsAtOnce = 8;

    public static Task<int> RunAsync(RestoreJob job, NamedData.Events named, CancellationToken cancellation) =>
        ConnectAsync(job.Address, job.Moment, cancellation, async (port, life) =>
        {
            var store = MigrationTarget.OpenStore(port, job.NewName ?? named.Journal, life);
            var original = MigrationTarget.OpenStore(port, named.Journal, life);
            using var past = await ArchivedJournal.ReadAsync(job.Moment, original, named.Actor, life);
            return await new JournalRestore(job, past, store, life).RunAsync(named);
        });

    /// <summary>Runs work with the cluster's client port. Reading the archive may take hours, so that port is checked first.</summary>
    public static async Task<int> ConnectAsync(
        string address, ArchivedMoment moment, CancellationToken cancellation, Func<string, CancellationToken, Task<int>> work)
    {
        using var life = new Lifetime(cancellation);
        try
        {
            return await work(await AdminClient.FindClientPortAsync(address, "--into", life.Token), life.Token);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or SocketException)
        {
            cancellation.ThrowIfCancellationRequested();
            moment.Errors.WriteLine($"cluster: {e.Message.ReplaceLineEndings(" ")}; the same command goes on from here");
            return ExitCode.Failed;
        }
    }

    private async Task<int> RunAsync(NamedData.Events named)
    {
        var (moment, review) = (job.Moment, job.Review);
        if (past.IsClosed)
            throw new NodeRefusedException($"{named.Journal} was being dropped or migrated at {moment.Request}; choose another moment");
        var ids = await past.IdsAsync();
        string lacking = named.Actor is null ? $"journal {named.Journal}" : $"actor {named.Actor} in {named.Journal}";
        if (ids.Count == 0) throw new NodeRefusedException($"the archive has no {lacking} at {moment.Request}; nothing was changed");

        // The claim names the state, so that a run for another moment cannot continue this one.
        string source = $"{named.Journal} of cluster {moment.Archive.Root.Cluster} at {moment.Request} (record {past.Records})";
        string[] states = await MigrationTarget.StatesAsync(store);
        string? obstacle = await MigrationTarget.ObstacleAsync(store, states, source);
        bool isClosed = states.Any(state => state is [(char)PartitionState.Migrating or (char)PartitionState.Dropping, ..]);
        bool isCopy = named.Actor is null && obstacle is null && (isClosed || states.All(state => state == ""));
        if (isClosed && !isCopy) throw MigrationTarget.Refusal(store, obstacle ?? "is closed by an unfinished restore");

        var actors = await CompareAsync(ids, isCopy);
        if (review.Replaces && review[Presence.Different] > 0)
        {
            throw new NodeRefusedException($"--replace: {review[Presence.Different]} events or snapshots differ, and an actor's history is "
                + "never overwritten; nothing was changed. Use --only-missing, or --as NAME");
        }

        if (!review.MayWrite()) return review.Code;
        return isCopy ? await CopyAsync(source) : await AddMissingAsync(actors);
    }

    private async Task<List<ActorRestore>> CompareAsync(HashSet<string> ids, bool isCopy)
    {
        var together = await ActorComparison.BegunTogetherAsync(past, store, ids);
        List<ActorRestore> actors = [];
        foreach (string[] some in ids.Order(StringComparer.Ordinal).Chunk(IdsAtOnce))
        {
            var found = Array.ConvertAll(some, id => new ActorComparison(past, new LiveActor(store, id)));
            await Task.WhenAll(found.Select(one => one.RunAsync(together.Contains(one.Id))));
            foreach (var actor in found.Select(one => new ActorRestore(one, job.Review)))
            {
                actor.Note(isCopy);
                if (!isCopy) actors.Add(actor);
            }
        }

        return actors;
    }

    private async Task<int> CopyAsync(string source)
    {
        var target = await MigrationTarget.ClaimAsync(store, source, mayRepeat: true);
        using var progress = new ProgressLine(job.Moment.Errors);
        if (!await new Migration(past, target, job.Moment.Errors, progress, stop).RunAsync(follows: false)) return ExitCode.Failed;
        job.Review.Finish($"{job.Review[Presence.Missing]} events and snapshots {WereWritten()}");
        return job.Review.Code;
    }

    private async Task<int> AddMissingAsync(List<ActorRestore> actors)
    {
        foreach (var actor in actors) await actor.WriteAsync();
        long events = actors.Sum(actor => actor.Events);
        job.Review.Finish($"{events} events and {actors.Sum(actor => actor.Snapshots)} snapshots {WereWritten()}");
        if (events > 0) job.Moment.Errors.WriteLine($"cluster: {Advice}");
        return job.Review.Code;
    }

    private string WereWritten() => $"were written to {store.Settings.Name} at {job.Address} as they were at {job.Moment.Request}";
}
