using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Commands.Access;
using Cluster.Server.Control.StoredConfig;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Threading;

namespace Cluster.Node.Verbs.Archive;

/// <summary>Which users and settings a restore brings back that the newest state in the archive no longer has.</summary>
internal sealed class RestoredPast
{
    private const string RecipientsKey = "cluster.archive.recipients";

    /// <summary>Null if the newest state cannot be read.</summary>
    public SharedDocument? Newest { get; private init; }

    /// <summary>The move of the archive that was under way in that state, if any.</summary>
    public ArchiveMove? Move { get; private init; }

    /// <summary>Why it cannot be read.</summary>
    public string? Failure { get; private init; }

    /// <summary>The restore of an earlier moment needs no later object, so a failure here is only a line of its report.</summary>
    public static async Task<RestoredPast> ReadAsync(OpenArchive archive, CancellationToken cancellation)
    {
        try
        {
            var archived = await ReadNewestAsync(archive, cancellation).ConfigureAwait(false);
            var carriedOver = archived is null ? null : SharedDocument.ForRestoredCluster(archived);
            return new() { Newest = SharedDocument.Read(carriedOver), Move = SharedDocument.Read(archived).Keys?.Move };
        }
        catch (Exception e) when (e is StorageException or AgeException or IOException or UnauthorizedAccessException)
        {
            return new() { Failure = e.Message.ReplaceLineEndings(" ") };
        }
    }

    /// <summary>One line for each difference.</summary>
    public string[] LinesFor(string folder) => Newest is null
        ? [$"its users, settings and authority could not be compared with the newest ({Failure})"]
        : [.. Between(SharedDocument.Read(StoredTopology.In(folder)?.SharedConfig), Newest)];

    /// <summary>It shows no password's hash.</summary>
    public static IEnumerable<string> Between(SharedDocument restored, SharedDocument newest)
    {
        foreach (var (name, then, later) in SharedDocument.Differing(restored.Users, newest.Users))
        {
            string difference = then is null ? "is missing: it was added later"
                : later is null ? "is back: it was removed later"
                : Words(then, arePasswords: false) == Words(later, arePasswords: false) ? "has its earlier passwords"
                : Words(then, arePasswords: true) == Words(later, arePasswords: true) ? "has its earlier rules"
                : "has its earlier passwords and rules";
            yield return $"the user {AclText.ToUnicode(name)} {difference}";
        }

        var (old, last) = (restored.Config ?? StoredSettings.None, newest.Config ?? StoredSettings.None);
        if (old.AreKept != last.AreKept) yield return "the cluster takes its settings from its files: it stored them later";
        var settings = old.AreKept == last.AreKept ? SharedDocument.Differing(old.Values, last.Values) : [];
        foreach (var (key, then, later) in settings.Concat(SharedDocument.Differing(restored.Settings, newest.Settings)))
        {
            string remark = key != RecipientsKey ? ""
                : then == "[]" ? ", so a new archive is not encrypted"
                : ", so a new archive needs the old key";
            yield return $"{key} is {Shown(then)}, and was later {Shown(later)}{remark}";
        }

        static string Shown(string? value) => value is null ? "the default" : SettingFindings.Shown(value);

        static string Words(string line, bool arePasswords) =>
            string.Join(' ', line.Split(' ').Where(word => (word is ['#', ..] or "nopass") == arePasswords));
    }

    /// <summary>Restores only the meta shard of the newest generation, into a temporary folder.</summary>
    /// <returns>Its users, settings and reminders, including those that a restored cluster does not take over.</returns>
    public static async Task<SharedConfig?> ReadNewestAsync(OpenArchive archive, CancellationToken cancellation)
    {
        var roots = await ArchiveRoots.FindAsync(archive.Store, archive.Address.Prefix, cancellation).ConfigureAwait(false);
        var newest = archive with { Root = ArchiveRoots.Choose(roots, archive.Address.Text, archive.Root.Cluster, generation: null) };
        var catalog = await ArchiveCatalog.ReadAsync(newest.Store, newest.Root, newest.Retries, cancellation).ConfigureAwait(false);
        var planning = new RestorePlanSession(newest.Store, catalog, newest.Identities, newest.Retries);
        var plan = await planning.PlanAsync(RestoreRequest.Latest, cancellation).ConfigureAwait(false);
        return (await ReadTopologyAsync(newest, plan, planning, cancellation).ConfigureAwait(false))?.SharedConfig;
    }

    /// <summary>The topology at the end of that plan, for which it restores only the meta shard.</summary>
    public static async Task<TopologyContent?> ReadTopologyAsync(
        OpenArchive archive, RestorePlan plan, RestorePlanSession planning, CancellationToken cancellation)
    {
        if (plan.Shards.FirstOrDefault(shard => shard.Shard == ShardId.Meta)?.Through is not { } last)
            throw new RestoreRefusedException(plan.Problems, planning.Damage);

        var identity = new RestoredIdentity(FeatureRange.OfThisProcess());
        using var scratch = ScratchFolder.Create(Path.GetTempPath());
        using var writers = new WriterPool();
        using var progress = new ProgressLine(TextWriter.Null);
        var options = ArchiveRestoreVerb.OptionsOf(archive, scratch.Content, writers, keepExpired: false, acceptGap: true, progress);
        options = options with
        {
            Identity = identity,

            // The crash points of a restore are about the folder that it leaves.
            Environment = options.Environment with { CrashPoints = ICrashPoints.None },
        };
        var request = RestoreRequest.AtRecord(ShardId.Meta, last, onlyShard: true);
        await ArchiveRestore.RunAsync(options, request, cancellation).ConfigureAwait(false);
        return identity.Archived;
    }
}
