using Cluster.Archive.Upload;
using Cluster.Commands.Placement;
using Cluster.Server.Backend;
using Cluster.Server.Http.Documents;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Slots;

namespace Cluster.Server.Control.Health;

/// <summary>The alarms that only this node can know of.</summary>
/// <param name="crossShard">Gives the commands that were refused under that map of shards, or null.</param>
/// <param name="archiveMove">Gives the one that is not finished, or null.</param>
internal sealed class NodeAlarms(
    NodeHandle self, NodeHealth health, LastingFailures failures, Func<ShardMap?, CrossShardRefusals[]?> crossShard,
    Func<ArchiveMove?> archiveMove)
{
    private const int ObstaclesMax = 8;

    /// <summary>A slot whose consumer keeps up may retain this much, because followers learn of its progress late.</summary>
    private const long SlotBytesMin = 16 << 20;

    public NodeFindings Find()
    {
        string name = self.NodeName;
        var alarms = OfProcess(name);
        if (self.Backend is { } backend)
        {
            var slots = backend.Directory.Running.Where(cell => cell.HasLocalReplica).SelectMany(cell => cell.Slots.Slots);
            alarms =
            [
                .. alarms, .. OfReplicas(backend.Directory, name), .. OfArchiveSlot(backend, name), .. OfArchive(backend, name),
                .. OfSlots(backend.Directory), .. OfSlotRoom(slots, health.SpareDiskBytes(), name, archiveMove()),
            ];
        }

        var settings = health.Settings?.Judge();
        alarms = alarms.Concat(settings?.Alarms ?? []);
        Advice[] advice = [.. settings?.Advice ?? [], .. health.AdviceSources.SelectMany(source => source())];
        return new(
            [.. alarms.Select(alarm => alarm with { Text = $"{name}: {alarm.Text}" })], health.Survey?.OwnReplicas ?? "",
            crossShard(self.Backend?.Router.Map), self.Backend is { } running ? ReaderLag.InLed(running.Directory) : null,
            BackupStatus.Of(self.Backend?.Archive), Advice.LinesOf(advice), health.Survey?.OwnAdmission,
            health.Permit is { WaitsToStop: true } ? true : null, advice is [] ? null : advice, Release.Version);
    }

    public static IEnumerable<Alarm> OfDatabases(IEnumerable<string> problems, string node) => problems.Select(problem =>
        Alarm.Of(AlarmKind.Database, problem, $"Fix the named cause in the database's folder on {node}. The node tries again by itself."));

    public static IEnumerable<Alarm> OfBuckets(IEnumerable<string> problems, string node) => problems.Select(problem =>
        Alarm.Of(AlarmKind.Bucket, problem, $"Fix the named cause on {node}. The node then brings its copy up to date."));

    /// <summary>The node goes on with what it has read before.</summary>
    public static IEnumerable<Alarm> OfFiles(IEnumerable<string?> problems, string node) => problems.OfType<string>().Select(problem =>
        Alarm.Of(AlarmKind.File, $"a file is not in force, and the next start would fail: {problem}",
            $"Correct that file on {node}, which reloads it. Do not restart {node} before that."));

    public static Alarm[] OfLostWrites(LostWritesMark mark, string node) => mark.SetAt is not { } time ? [] :
    [
        Alarm.Of(AlarmKind.WritesLost, $"it may lack writes that it had acknowledged before {time:u}; the node's log names the shards",
            $"Restore them from the archive, or have the applications repeat them. Then delete {mark.Path} on {node}."),
    ];

    /// <summary>
    /// The disk is half way to full when a slot keeps as much as is left, unless its limit comes first. On a full disk, a slot is the cause
    /// only if it keeps as much as is missing. The archive has alarms of its own, and their remedies keep the backup. Those do not count
    /// the archived log that a move holds.
    /// </summary>
    /// <param name="slots">Of all replicas on this node.</param>
    /// <param name="spareBytes">Negative if the disk is full.</param>
    public static IEnumerable<Alarm> OfSlotRoom(IEnumerable<SlotStatus> slots, long spareBytes, string name, ArchiveMove? move) =>
        from standing in slots
        where standing.Slot is { IsValid: true, Kind: not ReplicationSlotKind.Replica }
        where standing.Slot.Name != ArchiveSource.SlotName || move is { HoldsLog: true }
        group standing by standing.Slot.Name into slot
        let kept = slot.Sum(one => one.RetainedBytes)
        where kept > Math.Max(Math.Abs(spareBytes), SlotBytesMin)
        where slot.Any(one => one.BytesBeforeLoss < 0) || slot.Sum(one => one.BytesBeforeLoss) > spareBytes
        select Alarm.Of(AlarmKind.SlotAtRisk, $"replication slot {slot.Key} keeps more log than the disk has left",
            slot.Key == ArchiveSource.SlotName
            ? $"An unfinished move of the archive holds that log. Finish it with `cluster archive move --to {ShellWord.Of(move!.To)}`."
            : $"Start what consumes it, or give {name} more disk. If nothing needs it, run `cluster slot drop {ShellWord.Of(slot.Key)}`.");

    private static Alarm OfFailure(string text, string name) =>
        Alarm.Of(AlarmKind.Failure, text, $"Fix the named cause on {name}. The node tries again by itself.");

    private IEnumerable<Alarm> OfProcess(string name)
    {
        if (health.Pending is { } cause)
            yield return Alarm.Of(AlarmKind.NotReady, $"not ready: {cause}", health.Survey is null
                ? $"Start the seed nodes of {name}, and let them and {name} reach each other. A cluster admits it only while a majority "
                    + "runs, so also follow the alarms of a member."
                : $"Wait for {name} to start or stop. If that lasts, read its log, and start a majority of the nodes.");
        else if (health.Rebuilding() is { } what)
            yield return Alarm.Of(AlarmKind.NotReady, $"not ready: it still rebuilds {what}",
                $"Wait, and keep the other nodes running. If that lasts, follow the other alarms, and read the log of {name}.");
        foreach (string failure in failures.All) yield return OfFailure(failure, name);
        foreach (string other in (health.Shards?.CutLinks ?? []).Select(self.Topology.Current.NameOf))
            yield return Alarm.Of(AlarmKind.CutLink, $"one of its links is cut: that with {other}",
                $"Check the network between {name} and {other}, and the certificates of both.") with { OtherNode = other };
        foreach (var alarm in health.AlarmSources.SelectMany(source => source())) yield return alarm;
    }

    private static Alarm[] OfReplicas(ShardDirectory directory, string name)
    {
        ShardCell[] cells = [directory[ShardId.Meta], .. directory.Running];
        return
        [
            .. Where(cell => cell is { State: ShardState.Fenced, IsDiverged: false }, AlarmKind.ReplicaStopped,
                "the replica has stopped; the node's log says why", $"Fix the cause that the log of {name} names, and restart that node."),
            .. Where(cell => cell.IsDiverged, AlarmKind.Diverged, "the replica's log differs from its leader's",
                $"Stop {name}, move the shard's folder out of its data folder, and start it. Keep that folder, and first read "
                + "\"A diverged replica\" in docs/operations/repair.md."),
            .. Where(cell => cell.Storage?.Failure is not null, AlarmKind.MergeFailed, "merging has failed",
                $"Fix the cause that the log of {name} names, and restart that node before its disk fills."),
            .. Where(cell => cell.Damage.Ranges.Count > 0, AlarmKind.Damaged,
                "files are damaged and not repaired yet; the node's log names them",
                $"Keep the other nodes running, so that they repair {name}, and check its device. If no replica has an intact copy, "
                + "delete the keys that the log names, or set them again. A key whose name is lost goes with FLUSHALL, or with FLUSHDB "
                + $"from feature level {Features.LevelOf(Feature.RetiredSpaces)} on (see `cluster level`). "
                + "A replication slot keeps a damaged segment until its consumer has passed it, or the slot is dropped."),
            .. cells.Where(cell => cell.HasLocalReplica).Select(cell => cell.Damage.Unchecked).OfType<string>().Take(ObstaclesMax)
                .Select(cause => OfFailure($"the scrub could not check {cause}", name)),
            .. cells.Where(cell => cell.State == ShardState.Leading)
                .SelectMany(cell => cell.LeaderFailures.All, (cell, text) => OfFailure(ShardList.Before(text, [cell.Shard])!, name))
                .Take(ObstaclesMax),
            .. cells.Select(cell => (cell.Shard, cell.HeldBy)).Where(held => held.HeldBy is not null).Take(ObstaclesMax).SelectMany(held =>
                Alarm.OfShards(AlarmKind.LongCommand, $"a long {held.HeldBy} holds up all other commands", [held.Shard],
                    "Wait: it ends within `cluster.command-time-limit`. `SCRIPT KILL` stops a script, and FUNCTION KILL a function.")),
            .. cells.Where(cell => cell is { Obstacle: not null, Leadership.Leader: null }).Take(ObstaclesMax).SelectMany(cell =>
                Alarm.OfShards(AlarmKind.RecordsLost, $"{cell.Obstacle}", [cell.Shard],
                    $"Take those steps on {name}, or restore from the archive.")),
        ];

        Alarm[] Where(Func<ShardCell, bool> holds, AlarmKind kind, string problem, string remedy) =>
            Alarm.OfShards(kind, problem, cells.Where(cell => cell.HasLocalReplica && holds(cell)).Select(cell => cell.Shard), remedy);
    }

    /// <summary>The slot shows that the cluster has archived the shard. No limit applies to it.</summary>
    private static Alarm[] OfArchiveSlot(RespBackend backend, string name) => backend.Archive is not null ? [] : Alarm.OfShards(
        AlarmKind.ArchiveOff, "nothing is archived, and the log is kept for the archive without a limit",
        from cell in backend.Directory.Running
        where cell.State == ShardState.Leading && cell.Slots.Slots.Any(one =>
            one is { Slot: { Name: ArchiveSource.SlotName, Kind: ReplicationSlotKind.Archiver, IsValid: true }, BytesBeforeLoss: < 0 })
        select cell.Shard,
        $"Set `cluster.archive.url` on {name}, and restart it. If no node is to archive any more, "
        + $"run `cluster slot drop {ArchiveSource.SlotName}`.");

    private static IEnumerable<Alarm> OfArchive(RespBackend backend, string name)
    {
        if (backend.Archive is not { Report: var report } archive) yield break;
        string? cause = report.Failures.Concat(report.Shards.Select(shard => shard.Problem)).FirstOrDefault(text => text is not null);
        string remedy = report.IsExcluded ? $"Stop the process that runs on a copy of the folder of {name}. After a crash, wait 30 s."
            : cause is null ? "Wait for the uploads."
            : $"Fix the cause ({cause.ReplaceLineEndings(" ")}). Then `cluster archive snapshot` tries again at once.";
        if (report.IsAiling)
            yield return Alarm.Of(AlarmKind.Archive, "archiving is behind or failing; see `cluster archive status`", remedy);
        if (report.Restorable?.Problem is { } problem)
            yield return Alarm.Of(AlarmKind.Unrestorable, $"the archive cannot restore the cluster: {problem}",
                "Give all nodes one `cluster.archive.url`, and mount the same folder on each. Stop whatever deletes, changes or freezes "
                + "its objects, and delete those that are unreadable. Then run `cluster archive snapshot`.");
        if (archive.TestRestoreFailure is { } test)
            yield return Alarm.Of(AlarmKind.TestRestore, $"the test restore has failed: {test}",
                "Fix the named cause. `cluster archive verify` names damaged objects: put them back, or run `cluster archive snapshot`. "
                + "The test is repeated after a snapshot, and within an hour.");
        var stopped = backend.Directory.Running.Where(cell => cell is { HasLocalReplica: true, WritesStopped: true });
        if (ShardList.Before("writes are stopped until the archive catches up", stopped.Select(cell => cell.Shard)) is { } text)
            yield return Alarm.Of(AlarmKind.WritesStopped, text, remedy);
        if (archive.HeartbeatFailure is { } failure)
            yield return Alarm.Of(AlarmKind.Heartbeat, failure,
                $"Fix the monitor, or correct `cluster.archive.heartbeat-url` on {name}. Archiving does not depend on it.");
    }

    private static IEnumerable<Alarm> OfSlots(ShardDirectory directory) =>
        from cell in directory.Running
        where cell.State == ShardState.Leading
        from standing in cell.Slots.Slots
        where standing.State != SlotState.Reserved
        group cell.Shard by (standing.Slot.Name, standing.Slot.Kind, IsLost: standing.State == SlotState.Lost) into shards
        let slot = shards.Key
        let drop = $"`cluster slot drop {ShellWord.Of(slot.Name)}`"
        from alarm in Alarm.OfShards(
            slot.IsLost ? AlarmKind.SlotLost : AlarmKind.SlotAtRisk,
            $"replication slot {slot.Name} is {(slot.IsLost ? "lost" : "near a limit")}", shards, slot.Kind switch
            {
                ReplicationSlotKind.Replica => "Start the node whose replica is out of service. It catches up by itself.",
                ReplicationSlotKind.Archiver => "Fix what holds up the archive. `cluster archive status` names it.",
                _ when slot.IsLost => $"Run {drop}. Its consumer needs a new slot, and a fresh copy of the data.",
                _ => $"Start its consumer. If nothing needs it any more, run {drop}.",
            })
        select alarm;
}
