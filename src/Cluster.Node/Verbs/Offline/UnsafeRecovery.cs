using System.Collections.Immutable;
using System.Globalization;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Wire;
using Cluster.Storage.Log;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;

namespace Cluster.Node.Verbs.Offline;

/// <summary>
/// Recovers a stopped node so that it can run without permanently lost nodes. The caller locks the folder.
/// The steps, and what a crash after each leaves:
/// 1. Inspect every shard, plan, and probe the lost nodes. The node is unchanged, apart from what any start does to a log.
/// 2. Store the outcome as <see cref="BootstrapState.Recovering"/>. The node refuses to run until the same command finishes.
/// 3. For each shard that continues from this node alone:
/// 3a. If no survivor has it, set aside any other history and create it empty. The next run handles a missing or empty folder.
/// 3b. Take a new term and incarnation. No configuration names that incarnation, and the next run takes a higher one.
/// 3c. Append and sync a configuration with this replica as the only member. The next run leaves it as it is.
/// 3d. Append the mark that ends its part in a move, if it needs one (<see cref="MoveRecovery"/>). The next run finds it.
///     A child with a partial copy is filled from its parents first. Without the mark, the next run fills it again.
///     A parent that is gone takes these steps too if it is missing or partial, and this node has keys from before it (M36).
/// 3e. Clear the in-doubt mark, if any. The shard is done.
/// 4. Commit the outcome as the topology. The node is in the next recovery generation, and a rerun reports that.
/// So the node never runs with only some shards recovered, or under the old generation once any shard is.
/// A state file that was renamed but not synced is made durable before use: opening node.state syncs their common folder.
/// </summary>
internal sealed class UnsafeRecovery(string folder, TextWriter output, StorageEnvironment environment)
{
    private const ulong ReportMagic = 0x3152_5253_554C_4343; // "CCLUSRR1"
    private const ushort ReportVersion = 1;

    public void WriteReport(string file)
    {
        var node = OpenNode();
        var topology = Topology(out var state);
        if (state.SupersededBy is { } newer) throw new NodeRefusedException(BootstrapState.GivenUpText(topology.Lineage, newer, folder));
        if (state.Recovering is not null)
            throw new NodeRefusedException($"an unsafe recovery of {folder} was interrupted, and some shards may already be recovered: "
                + "finish it with the same `cluster unsafe-recover` command as before. "
                + "A different recovery cannot be planned from this folder");
        var report = Examine(node, topology, CancellationToken.None);
        StateFile.Write(environment.Files, Path.GetFullPath(file), ReportMagic, ReportVersion, report.Encode());
        output.WriteLine($"{file}: {report.Shards.Length} shards of {NameOf(report.Topology, report.Node)}. "
            + "Pass it to --with on every survivor, including this one. Do not start this node until then");
    }

    /// <returns>Whether the node is recovered. False if the loss was not accepted.</returns>
    public bool Run(IReadOnlyList<string> givenUp, IReadOnlyList<string> reportFiles, bool acceptLoss, CancellationToken cancellation)
    {
        var node = OpenNode();
        var topology = Topology(out var state);
        if (state.Recovering is { } begun)
        {
            output.WriteLine("an unsafe recovery was interrupted: resuming its original plan");
            Finish(node, state, topology, begun);
            return true;
        }

        var own = Examine(node, topology, cancellation);
        var plan = RecoveryPlan.Make(ReportsWith(own, reportFiles, isBegun: state.SupersededBy is not null), givenUp);

        // A survivor started before its own recovery may have learned of the others' recovery and marked itself as given up. Only the same
        // plan has the same lineage.
        if (state.SupersededBy is { } newer && newer != plan.Content.Lineage)
            throw new NodeRefusedException(BootstrapState.GivenUpText(topology.Lineage, newer, folder));
        RejectIfReachable(topology, plan, node.NodeId, isBegun: state.SupersededBy is not null, cancellation);
        PrintPlan(plan, topology, node.NodeId);
        if (!acceptLoss)
        {
            output.WriteLine("nothing was changed; add --accept-loss to perform the recovery");
            return false;
        }

        cancellation.ThrowIfCancellationRequested();
        new BootstrapFile(environment.Files, folder).Save(state with { Recovering = plan.Content, SupersededBy = null });
        environment.CrashPoints.Reached("recovery.begun");
        Finish(node, state, topology, plan.Content);
        return true;
    }

    private void Finish(NodeStateFile node, BootstrapState state, TopologyContent before, TopologyContent content)
    {
        long now = (environment.Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
        HashSet<int> withKeys = [];
        for (int shard = 0; shard < content.ShardCount; shard++)
            if (environment.Files.FolderExists(FolderOf(shard)) || content.Map.ParentsOf(shard).Any(withKeys.Contains)) withKeys.Add(shard);
        foreach (int shard in content.RunningShards)
        {
            if (content.PlacementOf(shard) is not [var only]) continue;
            if (only != node.NodeId)
            {
                // A partial copy may be longer than the holder's, and would conflict with what that appends.
                if (IsPartial(shard)) SnapshotInstall.Delete(environment, FolderOf(shard));
                continue;
            }

            using var replica = Open(shard) ?? OfflineReplica.Begin(node, shard, FolderOf(shard), environment);

            // This node may not have heard of the move that added the shard.
            replica.BecomeSoleVoter((shard < before.ShardCount ? before : content).BirthOf(shard), now, content, OpenParent);
            environment.CrashPoints.Reached("recovery.shard");
        }

        new BootstrapFile(environment.Files, folder).Save(new BootstrapState(null, state.Refused, content));
        output.WriteLine($"{NameOf(content, node.NodeId)} is now in recovery generation {content.RecoveryGeneration}: start it normally. "
            + "Nodes that were given up are rejected if they return. To reuse one, move its data folder away and start it as a new node");

        OfflineReplica? Open(int shard) => OfflineReplica.Open(node, shard, FolderOf(shard), environment);

        // A node that has missed several moves repeats each of them.
        OfflineReplica? OpenParent(int shard)
        {
            if (content.Map.Runs(shard) || !content.Map.ParentsOf(shard).Any(withKeys.Contains)) return Open(shard);
            using (var gone = Open(shard) ?? OfflineReplica.Begin(node, shard, FolderOf(shard), environment))
                if (gone.IsPartial(content)) gone.BecomeSoleVoter([], now, content, OpenParent);
            return Open(shard);
        }

        bool IsPartial(int shard)
        {
            using var replica = shard >= 0 && content.Map[shard].BornIn > 0 ? Open(shard) : null;
            return replica?.IsPartial(content) == true;
        }
    }

    private NodeStateFile OpenNode()
    {
        if (NodeStateFile.Inspect(environment.Files, folder) is not { ClusterId: not null })
            throw new NodeRefusedException($"--data: {folder} is not the data folder of a node that belongs to a cluster");
        return NodeStateFile.Open(folder, environment, Guid.Empty);
    }

    private TopologyContent Topology(out BootstrapState state)
    {
        state = new BootstrapFile(environment.Files, folder).Load();
        var topology = state.Committed ?? throw new NodeRefusedException(
            $"{folder} has no {BootstrapFile.FileName} with a topology, so the other nodes are unknown; restore the file");
        return FeatureRange.OfThisProcess().RefusalOfOlder("this program", topology.RequiredLevel) is { } otherLevel
            ? throw new NodeRefusedException(otherLevel)
            : topology;
    }

    private SurvivorReport Examine(NodeStateFile node, TopologyContent topology, CancellationToken cancellation)
    {
        var held = ImmutableArray.CreateBuilder<HeldShard>();
        for (int shard = ShardId.Meta; shard < topology.ShardCount; shard++)
        {
            cancellation.ThrowIfCancellationRequested();
            using var replica = OfflineReplica.Open(node, shard, FolderOf(shard), environment);
            if (replica is not null) held.Add(replica.Report(topology.BirthOf(shard)));
        }

        return new SurvivorReport(node.NodeId, topology, held.ToImmutable());
    }

    /// <param name="own">This node's current report.</param>
    /// <param name="files">The report files of all survivors.</param>
    /// <param name="isBegun">Other survivors have recovered. The reports they used apply, whatever this node wrote since.</param>
    private List<SurvivorReport> ReportsWith(SurvivorReport own, IReadOnlyList<string> files, bool isBegun)
    {
        var reports = new List<SurvivorReport> { own };
        bool ownGiven = false;
        foreach (string file in files)
        {
            var bytes = StateFile.Read(environment.Files, Path.GetFullPath(file), ReportMagic, ReportVersion, out _)
                ?? throw new NodeRefusedException($"--with: there is no file {file}");
            try
            {
                var report = SurvivorReport.Decode(bytes);
                if (bytes.AsSpan().SequenceEqual(own.Encode()) || (isBegun && report.Node == own.Node && !ownGiven))
                    (reports[0], ownGiven) = (report, true);
                else reports.Add(report);
            }
            catch (WireFormatException damaged)
            {
                throw new NodeRefusedException($"--with: {file}: {damaged.Message}");
            }
        }

        // All survivors must plan from the same reports. A node that has run since its report would produce a different recovery.
        if (files.Count > 0 && !ownGiven)
            throw new NodeRefusedException("--with: this node's own report is missing, or the node has run since it was written: "
                + "create it again with --report, and use the same files on every survivor");
        return reports;
    }

    /// <summary>
    /// Rejects the recovery if a node of the old topology is reachable. Other survivors may be running if they have already recovered
    /// (<paramref name="isBegun"/>).
    /// </summary>
    private static void RejectIfReachable(
        TopologyContent topology, RecoveryPlan plan, Guid self, bool isBegun, CancellationToken cancellation)
    {
        var asked = topology.Nodes.Where(node => node.Id != self && !(isBegun && plan.Content.Find(node.Id) is not null));
        var answering = NodeProbe.FindAsync(asked, cancellation).GetAwaiter().GetResult();
        if (answering.Count == 0) return;
        string who = string.Join(", ", answering.Select(answer => $"{answer.Node.Name} at {answer.Address}"));
        if (answering.All(answer => plan.Content.Find(answer.Node.Id) is not null))
            throw new RecoveryRefusedException(
                $"a survivor is still running ({who}): stop it, and start no survivor until this command has been run on all of them");
        throw new RecoveryRefusedException($"still reachable: {who}. If a majority of the nodes is left, no recovery is needed: "
            + "start this node normally. To give up a reachable node anyway, stop it permanently first");
    }

    private void PrintPlan(RecoveryPlan plan, TopologyContent before, Guid self)
    {
        foreach (var shard in plan.Shards)
        {
            string name = ShardFolders.NameOf(shard.Shard);
            string holder = NameOf(before, shard.Holder);
            output.WriteLine(shard switch
            {
                _ when MoveRecovery.TextOf(plan.Content, shard) is { } text => $"{name}: {text}",
                { Fate: ShardRecoveryKind.KeepsQuorum } => $"{name}: a majority is left, nothing is lost",
                { Replica: { } replica } => $"{name}: continues on {holder} from LSN {replica.LastLsn}, known committed up to "
                    + $"{replica.CommitLsn}, newest record at {TimeOf(replica.Timestamp)}; MAY BE LOST: "
                    + "all writes acknowledged after "
                    + $"that{(replica.Counts ? "" : ", and earlier ones, because this replica may lack records")}",
                _ => $"{name}: LOST: no survivor has a replica; the shard restarts empty on {holder}",
            });
        }

        if (MoveRecovery.TextOf(plan.Content) is { } move) output.WriteLine(move);
        var givenUp = before.Nodes.Where(node => plan.Content.Find(node.Id) is null).Select(node => node.Name);
        output.WriteLine($"given up: {string.Join(", ", givenUp)}; {NameOf(before, self)} "
            + $"continues{(plan.Content.Nodes.Length == 1 ? " alone" : "")}, in recovery generation {plan.Content.RecoveryGeneration}");
    }

    private string FolderOf(int shard) => Path.Combine(folder, ShardFolders.NameOf(shard));

    private static string NameOf(TopologyContent topology, Guid node) => topology.Find(node)?.Name ?? node.ToString();

    private static string TimeOf(long micros) => micros <= 0
        ? "an unknown time"
        : DateTime.UnixEpoch.AddMicroseconds(micros).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
