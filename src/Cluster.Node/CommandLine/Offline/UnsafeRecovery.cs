using System.Collections.Immutable;
using System.Globalization;
using Cluster.Actors.Membership;
using Cluster.Actors.Membership.Recovery;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Actors.Wire;
using Cluster.Node.Hosting;
using Cluster.Storage;
using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Node.CommandLine;

/// <summary>
/// Lets a node that does not run go on without nodes that are gone for good. Its folder is locked by the caller.
///
/// step                                                                        | what a crash behind it leaves
/// 1 look at every shard, plan, ask whether somebody given up still answers    | the node as it was: opening a log changes it no more than any start does
/// 2 the outcome is stored as <see cref="BootstrapState.Recovering"/>          | a node that refuses to run until the same command has finished
/// 3 each shard that goes on here alone:                                       | the same, and of this shard:
///   a nobody has it: what is here of another history is set aside, and it     | no folder, or an empty one: begun the next time
///     begins empty
///   b new term and incarnation                                                | an incarnation that no configuration names: the next time a higher one
///   c a configuration record that names it alone, synced                      | done: left alone the next time
///   d it counts again if it was in doubt                                      | done
/// 4 the outcome becomes the node's topology                                   | a node of the next recovery generation; a repetition says that it has ended
///
/// So the node never says anything with shards of which some are recovered and some are not, and nothing under the old generation once one is. A state that was renamed into
/// place and not synced when the process died is made durable before it is believed: opening node.state syncs the folder in which both lie.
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
            throw new NodeRefusedException($"an unsafe recovery of {folder} was interrupted, and some of its shards have gone on: finish it with the same `cluster unsafe-recover` command as before; no other can be planned from what is here");
        var report = Examine(node, topology, CancellationToken.None);
        StateFile.Write(environment.Files, Path.GetFullPath(file), ReportMagic, ReportVersion, report.Encode());
        output.WriteLine($"{file}: {report.Shards.Length} shards of {NameOf(report.Topology, report.Node)}; use it with --with on every survivor, this one too, and do not start this node before");
    }

    /// <returns>Whether the node is recovered: not without the confirmation.</returns>
    public bool Run(IReadOnlyList<string> givenUp, IReadOnlyList<string> reportFiles, bool acceptLoss, CancellationToken cancellation)
    {
        var node = OpenNode();
        var topology = Topology(out var state);
        if (state.Recovering is { } begun)
        {
            output.WriteLine("an unsafe recovery was interrupted: it is finished as it was begun");
            Finish(node, state, topology, begun);
            return true;
        }

        var own = Examine(node, topology, cancellation);
        var plan = RecoveryPlan.Make(ReportsWith(own, reportFiles, isBegun: state.SupersededBy is not null), givenUp);

        // A survivor that was started before its own part was done has heard of the others' and taken itself for given up. The same plan has the same lineage, and no other has.
        if (state.SupersededBy is { } newer && newer != plan.Content.Lineage) throw new NodeRefusedException(BootstrapState.GivenUpText(topology.Lineage, newer, folder));
        RefuseIfSomebodyAnswers(topology, plan, node.NodeId, isBegun: state.SupersededBy is not null, cancellation);
        Tell(plan, topology, node.NodeId);
        if (!acceptLoss)
        {
            output.WriteLine("nothing was changed; the same command with --accept-loss does it");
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
        for (int shard = ShardId.Meta; shard < content.ShardCount; shard++)
        {
            if (content.PlacementOf(shard) is not [var only] || only != node.NodeId) continue;
            using var replica = OfflineReplica.Open(node, shard, FolderOf(shard), environment) ?? OfflineReplica.Begin(node, shard, FolderOf(shard), environment);
            replica.GoOnAlone(before.BirthOf(shard), now);
            environment.CrashPoints.Reached("recovery.shard");
        }

        new BootstrapFile(environment.Files, folder).Save(new BootstrapState(null, state.Refused, content));
        output.WriteLine($"{NameOf(content, node.NodeId)} is of recovery generation {content.RecoveryGeneration}: start it as always. Nodes that were given up are refused if they come back: move their data folders away and start them with empty ones, as new nodes");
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
        var topology = state.Committed ?? throw new NodeRefusedException($"{folder} has no {BootstrapFile.FileName} with a topology: nobody can say who the other nodes were; restore the file");
        return FeatureRange.OfThisProcess().Refusal("this program", topology.RequiredLevel) is { } otherLevel ? throw new NodeRefusedException(otherLevel) : topology;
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

    /// <param name="own">As the node is now.</param>
    /// <param name="files">Of all survivors.</param>
    /// <param name="isBegun">Others have carried out their parts: what they have planned from counts, whatever this node has written since.</param>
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
                if (bytes.AsSpan().SequenceEqual(own.Encode()) || (isBegun && report.Node == own.Node && !ownGiven)) (reports[0], ownGiven) = (report, true);
                else reports.Add(report);
            }
            catch (WireFormatException damaged)
            {
                throw new NodeRefusedException($"--with: {file}: {damaged.Message}");
            }
        }

        // All survivors must plan from the same: a node that has run since its report would go on in a recovery of its own.
        if (files.Count > 0 && !ownGiven)
            throw new NodeRefusedException("--with: this node's own report is not among them, or the node has run since: make it anew with --report, and use the same files on every survivor");
        return reports;
    }

    /// <param name="topology">Of before.</param>
    /// <param name="plan">Whose survivors may run once they have done their parts.</param>
    /// <param name="self">This node.</param>
    /// <param name="isBegun">They have.</param>
    /// <param name="cancellation">Nothing was changed.</param>
    private static void RefuseIfSomebodyAnswers(TopologyContent topology, RecoveryPlan plan, Guid self, bool isBegun, CancellationToken cancellation)
    {
        var asked = topology.Nodes.Where(node => node.Id != self && !(isBegun && plan.Content.Find(node.Id) is not null));
        var answering = NodeProbe.FindAsync(asked, cancellation).GetAwaiter().GetResult();
        if (answering.Count == 0) return;
        string who = string.Join(", ", answering.Select(answer => $"{answer.Node.Name} at {answer.Address}"));
        if (answering.All(answer => plan.Content.Find(answer.Node.Id) is not null))
            throw new RecoveryRefusedException($"somebody answers as {who}, which goes on as well: stop it until this command has been run on every survivor, and start none before");
        throw new RecoveryRefusedException($"somebody answers as {who}: with a majority of the nodes nothing has to be given up; start this node normally, or, if that node is to be given up all the same, stop it for good first");
    }

    private void Tell(RecoveryPlan plan, TopologyContent before, Guid self)
    {
        foreach (var shard in plan.Shards)
        {
            string name = ShardFolders.NameOf(shard.Shard);
            string holder = NameOf(before, shard.Holder);
            output.WriteLine(shard switch
            {
                { Fate: ShardFate.KeepsQuorum } => $"{name}: a majority is left, nothing is lost",
                { Replica: { } replica } => $"{name}: goes on at {holder} with LSN {replica.LastLsn}, known there as committed to {replica.CommitLsn}, newest record of {TimeOf(replica.Timestamp)}; MAY BE LOST: whatever the others acknowledged behind that{(replica.Counts ? "" : ", and before, for this replica may lack records as well")}",
                _ => $"{name}: LOST: none of those that go on has a replica; it begins again, empty, at {holder}",
            });
        }

        var givenUp = before.Nodes.Where(node => plan.Content.Find(node.Id) is null).Select(node => node.Name);
        output.WriteLine($"given up: {string.Join(", ", givenUp)}; {NameOf(before, self)} goes on{(plan.Content.Nodes.Length == 1 ? " alone" : "")}, in recovery generation {plan.Content.RecoveryGeneration}");
    }

    private string FolderOf(int shard) => Path.Combine(folder, ShardFolders.NameOf(shard));

    private static string NameOf(TopologyContent topology, Guid node) => topology.Find(node)?.Name ?? node.ToString();

    private static string TimeOf(long micros) => micros <= 0 ? "no known time" : DateTime.UnixEpoch.AddMicroseconds(micros).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
