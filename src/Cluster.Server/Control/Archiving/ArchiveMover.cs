using Cluster.Archive.Retention;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Backend;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Contracts;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using static Cluster.Server.Control.Archiving.ArchiveMoveDocument;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Archiving;

/// <summary>
/// Moves the archive to another store, one step per request (docs/design/archive.md#moving-to-another-store). Each step finds its place
/// from the stored state and the two stores, so any node can take the next. A node copies, because it has the mounts and credentials.
/// </summary>
/// <param name="spool">A folder for the objects that are on their way.</param>
internal sealed class ArchiveMover(
    NodeHandle self, NodeKeys keys, SettingsWatch watch, SettingTrials trials, SettingCommit commit, string spool)
{
    private static readonly TimeSpan StepBudget = TimeSpan.FromSeconds(15), Poll = TimeSpan.FromMilliseconds(250);
    private static readonly RetryPolicy Retries = new();

    private NodeSettings Settings => watch.Settings;

    /// <exception cref="RequestRefusedException">The message says why.</exception>
    public async Task<ArchiveMoveDocument> StepAsync(ArchiveMoveRequest request, CancellationToken cancellation)
    {
        try
        {
            var view = keys.Stored.Require();
            var (url, to) = (Settings.StoredArchiveUrl, Spelled(request.To));
            if (url.Length == 0) throw Invalid("the cluster has no archive. `cluster config set archive.url URL --restart` gives it one");
            if (view.State.Move is { } move)
            {
                RequireSame(move, request);
                return await GoOnAsync(view, move, cancellation).ConfigureAwait(false);
            }

            if (url == to) return new(Done, view.Topology.ClusterId);
            return await BeginAsync(view, new(url, to, HoldsLog: false), request, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is StorageException or SettingsException or IOException or UnauthorizedAccessException)
        {
            throw Invalid(e.Message);
        }
    }

    private static ArchiveMoveDocument Report(KeysView view, ArchiveMove move, string stage, string? detail = null) =>
        new(stage, view.Topology.ClusterId, move.From, detail);

    /// <summary>As the cluster stores it.</summary>
    private static string Spelled(string url)
    {
        var address = StoreAddress.Parse(url.Trim());
        if (ArchiveTrial.WhyAmbiguous(address) is { } cause) throw Invalid($"nothing was changed: {cause}");
        return address.Folder ?? url.Trim();
    }

    private static StoreKeys KeysIn(ArchiveMoveRequest request) =>
        new(request.AccessKey is "" ? null : request.AccessKey, request.SecretKey);

    private bool HasOtherKeys(ArchiveMoveRequest request, ArchiveMove move) =>
        request.SecretKey is not null && !Settings.KeysFor(move.To).AreSameAs(KeysIn(request));

    /// <summary>A move stores the new URL only while it holds the log. Nodes that get it earlier begin an archive of their own.</summary>
    private void RequireSame(ArchiveMove move, ArchiveMoveRequest request)
    {
        string url = Settings.StoredArchiveUrl;
        string giveUp = $"`cluster dismiss {ArchiveMove.Topic}` gives it up, and leaves the earlier moments in {move.From}";
        if (url != move.From && !(url == move.To && move.HoldsLog))
            throw Invalid($"archive.url was changed during a move, which therefore cannot go on. {giveUp}");
        if (Spelled(request.To) != move.To)
            throw Invalid($"an earlier move is not finished. Run `cluster archive move --to {ShellWord.Of(move.To)}` first. {giveUp}");
        if (HasOtherKeys(request, move)) throw Invalid($"a move keeps the credentials that it began with, so leave --config out. {giveUp}");
    }

    private async Task<ArchiveMoveDocument> BeginAsync(
        KeysView view, ArchiveMove move, ArchiveMoveRequest request, CancellationToken cancellation)
    {
        if (!view.Topology.Features.Allows(Feature.ArchiveMoves)) throw Invalid($"a move needs {Features.Lacking(Feature.ArchiveMoves)}");
        if ((await SurveyAsync(view, move).ConfigureAwait(false)).Silent is [var silent, ..])
            throw Invalid($"nothing was changed, because {silent} does not answer. Start it, or drain and forget it");
        if (view.State.Unfinished.Any(rotation => rotation.Key == KeyState.Credentials))
        {
            string[] causes = await keys.Rotations.WaitsForAsync(view, KeyState.Credentials).ConfigureAwait(false);
            return Report(view, move, Waiting, string.Join("; ", ["the rotation of the credentials", .. causes]));
        }

        await RequireOwnArchiveAsync(move.From, view.Topology.ClusterId, cancellation).ConfigureAwait(false);
        if (HasOtherKeys(request, move))
        {
            var given = KeysIn(request);
            await RequireRoomAsync(view, move, Settings.ArchiveAt(move.To)! with { Keys = given }, cancellation).ConfigureAwait(false);
            await keys.Credentials.OrderForMoveAsync(move, given, cancellation).ConfigureAwait(false);
            return Report(view, move, Waiting, "the rotation of the credentials");
        }

        if (await trials.RefusalAsync(new() { [Protection.ArchiveKey] = move.To }).ConfigureAwait(false) is { } refusal)
            throw Invalid($"the archive stays where it is: {refusal}");
        await RequireRoomAsync(view, move, Settings.ArchiveAt(move.To)!, cancellation).ConfigureAwait(false);
        await RecordAsync(move).ConfigureAwait(false);
        return Report(view, move, Copying);
    }

    private async Task<ArchiveMoveDocument> GoOnAsync(KeysView view, ArchiveMove move, CancellationToken cancellation)
    {
        // Asked first: only a copy that begins after the last write to the old store is complete.
        var (pending, silent) = await SurveyAsync(view, move).ConfigureAwait(false);
        var (from, to) = (Settings.ArchiveAt(move.From)!, Settings.ArchiveAt(move.To)!);
        var source = from.OpenForReading(Retries);
        await using var closingSource = source.ConfigureAwait(false);
        var target = await to.OpenAsync(Retries, cancellation).ConfigureAwait(false);
        await using var closingTarget = target.ConfigureAwait(false);
        var root = await RequireOwnArchiveAsync(move.From, view.Topology.ClusterId, cancellation).ConfigureAwait(false);
        var copy = CopyOf(view, new(source, from.Address.Prefix), new(target, to.Address.Prefix), from.Replaces);
        if (await copy.RunAsync(StepBudget, cancellation).ConfigureAwait(false) is > 0 and var left)
            return Report(view, move, Copying, $"{left} objects are left");
        if (silent is [var away, ..]) return Report(view, move, Waiting, $"{away}, which does not answer");
        if (pending is [] && Settings.StoredArchiveUrl == move.To)
            return await FinishAsync(view, move, copy, cancellation).ConfigureAwait(false);

        // From here on the logs keep all that this copy does not bring, so the first leader at the new store leaves no gap.
        if (!move.HoldsLog) await RecordAsync(move with { HoldsLog = true }).ConfigureAwait(false);

        if (Settings.StoredArchiveUrl != move.To && !await TryAwaitMetaShardAsync(source, root, cancellation).ConfigureAwait(false))
            return Report(view, move, Waiting, "the uploads to the old store, which are behind (see `cluster archive status`). "
                + $"If it will take none again, run `cluster dismiss {ArchiveMove.Topic}`, and give that store up with "
                + $"`cluster config set archive.url {ShellWord.Of(move.To)} --restart`");
        await copy.RunAsync(budget: null, cancellation).ConfigureAwait(false);
        if (Settings.StoredArchiveUrl != move.To) await commit(Protection.ArchiveKey, move.To).ConfigureAwait(false);
        return Report(view, move, Restart) with { Nodes = pending };
    }

    private ArchiveCopy CopyOf(KeysView view, ArchivePlace source, ArchivePlace target, Guid[] replaced) =>
        new(source, target, [view.Topology.ClusterId, .. replaced], spool, Retries);

    /// <summary>A restore learns of the move from the archived meta shard, so both stores need that record.</summary>
    private async Task<bool> TryAwaitMetaShardAsync(IObjectStore store, ArchiveRoot root, CancellationToken cancellation)
    {
        long committed = self.Backend!.Directory[ShardId.Meta].CommitLsn;
        long begun = Retries.Time.GetTimestamp();
        ArchiveCatalog? catalog = null;
        while (Retries.Time.GetElapsedTime(begun) < StepBudget)
        {
            catalog = await ArchiveCatalog.ReadAsync(store, root, Retries, catalog, newestOnly: true, cancellation).ConfigureAwait(false);
            if (catalog.KnownEnds().GetValueOrDefault(ShardId.Meta).Value >= committed) return true;
            await Task.Delay(Poll, cancellation).ConfigureAwait(false);
        }

        return false;
    }

    private async Task<ArchiveMoveDocument> FinishAsync(KeysView view, ArchiveMove move, ArchiveCopy copy, CancellationToken cancellation)
    {
        if (await copy.FindLostMomentsAsync(cancellation).ConfigureAwait(false) is { } moments)
            return Report(view, move, Waiting, $"moments that only the old store can restore: {moments}");
        await RecordAsync(move: null).ConfigureAwait(false);
        return Report(view, move, Done);
    }

    /// <summary>The nodes that run with another archive, and those that do not answer.</summary>
    private async Task<(string[] Pending, string[] Silent)> SurveyAsync(KeysView view, ArchiveMove move)
    {
        NodeValues?[] answers = [watch.Own, .. await watch.AskOthersAsync().ConfigureAwait(false)];
        var nodes = answers.OfType<NodeValues>().ToList();
        return (
            [.. nodes.Where(node => node.Values[Protection.ArchiveKey] != move.To).Select(node => node.Name)],
            [.. view.Topology.Nodes.Select(node => node.Name).Except(nodes.Select(node => node.Name))]);
    }

    /// <summary>An unmounted folder looks empty, and must not pass for an archive that has been copied whole.</summary>
    /// <returns>Its newest generation.</returns>
    private async Task<ArchiveRoot> RequireOwnArchiveAsync(string url, Guid cluster, CancellationToken cancellation)
    {
        var archive = Settings.ArchiveAt(url)!;
        var store = archive.OpenForReading(Retries);
        await using var closing = store.ConfigureAwait(false);
        var roots = await ArchiveRoots.FindAsync(store, archive.Address.Prefix, cancellation).ConfigureAwait(false);
        return roots.LastOrDefault(root => root.Cluster == cluster)
            ?? throw Invalid($"{archive.Address.Text} has nothing of this cluster. Is it mounted? "
                + "`cluster config set archive.url URL --restart` begins an archive without the earlier moments");
    }

    /// <summary>
    /// Archives that were begun apart number their descriptions and branches independently, so they must never be merged. The same rule
    /// recognizes the present store under another name.
    /// </summary>
    private async Task RequireRoomAsync(KeysView view, ArchiveMove move, ArchiveTarget to, CancellationToken cancellation)
    {
        var from = Settings.ArchiveAt(move.From)!;
        var source = from.OpenForReading(Retries);
        await using var closingSource = source.ConfigureAwait(false);
        var target = await to.OpenAsync(Retries, cancellation).ConfigureAwait(false);
        await using var closingTarget = target.ConfigureAwait(false);
        var copy = CopyOf(view, new(source, from.Address.Prefix), new(target, to.Address.Prefix), from.Replaces);
        if (await copy.FindClusterInBothAsync(cancellation).ConfigureAwait(false) is { } cluster)
            throw Invalid($"nothing was changed, because {to.Address.Text} has objects of cluster {cluster} already. It is an earlier "
                + "archive or copy, or the present store under another name. Name an empty folder or prefix");
        if (await ArchiveTrial.WhyNotBesideAsync(target, to, view.Topology.ClusterId, cancellation).ConfigureAwait(false) is { } cause)
            throw Invalid($"nothing was changed: {cause}");
    }

    /// <param name="move">Null ends it.</param>
    private Task RecordAsync(ArchiveMove? move)
    {
        var view = keys.Stored.Require();
        return keys.Stored.ChangeAsync(view, view.State.Reminding(ArchiveMove.Topic, move?.ToDetail()));
    }
}
