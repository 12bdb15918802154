using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Careless;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>The vocabulary of plans.</summary>
internal static class StepKinds
{
    /// <summary>The longer times outlast the longest pause that a client may see.</summary>
    private static readonly string[] Holds = ["0.3s", "2s", "5s", "9s", "22s"];

    private static readonly string[] Targets = ["leader", "leader", "follower"], Cuts = ["silently", "with-resets"];
    private static readonly string[] Applications =
        ["redis", "sql-1", "sql-2", "documents", "journal", "export", "consumer", "views-1", "views-2"];

    private static readonly string[] Keys = ["secret", "authority", "credentials"];
    private static readonly string[] Leaps = [.. WallClock.OffsetsInSeconds.Select(seconds => $"{seconds}")];

    private static readonly string[] Settings =
    [
        "reads quorum", "reads lease", "election-timeout 1s", "write-timeout 3s", "down-after 2s", "balance-leaders-after 5s",
        "keep-retired-shards 10s", "maxmemory 1GiB", "archive.rpo-target 3s", "archive.compress off", "archive.check-interval 15s",
        "archive.snapshot-interval 1m", "archive.test-restore-interval 30s", "sqlite.compaction-interval 1s",
        "commit-policy all", "commit-policy ack-n 1", "commit-policy ack-n 2", "commit-policy regions 2",
    ];

    public static StepKind[] All { get; } =
    [
        new("join", MemberSteps.JoinAsync) { Seconds = 8, Weight = 3, IsPlanned = true, Verbs = ["token", "start"] },
        new("retire", MemberSteps.RetireAsync)
        {
            Choices = [["oldest", "leader", "follower"]], Seconds = 18, Weight = 2, IsPlanned = true, Verbs = ["drain", "forget"],
        },
        new("replace", MemberSteps.ReplaceAsync)
        {
            Choices = [["oldest", "leader", "follower"], ["by-remedy", "by-order", "in-place"]], Seconds = 24, Weight = 3,
            Verbs = ["replace"],
        },
        new("repeat-first-start", MemberSteps.RepeatFirstStartAsync) { Seconds = 28, Weight = 2, Uses = "archive" },
        new("demote", MemberSteps.DemoteAsync) { Seconds = 14, IsPlanned = true, Verbs = ["role"] },
        new("transfer", MemberSteps.TransferAsync)
        {
            Choices = [["newest", "follower"]], Weight = 2, IsPlanned = true, Verbs = ["rebalance"],
        },
        new("reshard", ReshardStep.RunAsync)
        {
            Choices = [["2", "3", "4", "--standalone", "--split", "--separate 1"]], Seconds = 8, Weight = 5, IsPlanned = true,
            Verbs = ["reshard"],
        },
        new("restart", RestartSteps.RestartAsync) { Seconds = 14, IsPlanned = true },
        new("redeploy", RestartSteps.RedeployAsync) { Seconds = 16, Weight = 2, IsPlanned = true, Verbs = ["restart"] },
        new("set", RestartSteps.SetAsync) { Choices = [Settings], Seconds = 22, Weight = 4, Verbs = ["config set"] },
        new("upgrade", UpgradeSteps.UpgradeAsync) { Seconds = 14, Weight = 0, IsPlanned = true },
        new("go-back", UpgradeSteps.GoBackAsync) { Seconds = 14, Weight = 0, IsPlanned = true },
        new("raise", UpgradeSteps.RaiseAsync) { Seconds = 1, Weight = 0, IsPlanned = true, Verbs = ["level raise"] },
        new("edit-user", UserStep.RunAsync) { Choices = [Targets], Seconds = 10, Weight = 2, IsAlone = true },
        new("restore", RestoreStep.RunAsync)
        {
            Choices = [["named", "recent", "standby", "before-rotation"]], Seconds = 14, Weight = 2, Uses = "archive",
            Verbs = ["archive restore", "archive follow", "archive open", "keep"],
        },
        new("rotate", KeySteps.RotateAsync)
        {
            Choices = [Keys], Seconds = 35, Weight = 3, IsPlanned = true, Uses = "applications",
            Verbs = ["rotate", "rotate secret", "rotate authority", "rotate credentials"],
        },
        new("rotate-crashing", KeySteps.RotateCrashingAsync) { Choices = [Keys], Seconds = 80, IsAlone = true },
        new("rotate-without", KeySteps.RotateWithoutAsync) { Choices = [Keys], Seconds = 65, IsAlone = true },
        new("cancel-rotation", KeySteps.CancelAsync) { Seconds = 25, IsPlanned = true, Uses = "applications" },
        new("rekey", ArchiveChangeSteps.RekeyAsync) { Seconds = 20, IsPlanned = true, Uses = "archive", Verbs = ["archive rekey"] },
        new("move-archive", ArchiveChangeSteps.MoveAsync)
        {
            Seconds = 55, IsPlanned = true, Uses = "archive", Verbs = ["archive move", "archive remove"],
        },
        new("dismiss", KeySteps.DismissAsync) { Verbs = ["dismiss"] },
        new("undo", UndoStep.RunAsync) { Seconds = 8, Uses = "archive", Verbs = ["archive undo"] },
        new("snapshot", ArchiveSteps.SnapshotAsync) { Seconds = 6, IsPlanned = true, Verbs = ["archive snapshot", "archive retention"] },
        new("damage-tail", ArchiveSteps.DamageTailAsync) { Seconds = 20, Uses = "archive" },
        new("lose-archive", ArchiveSteps.LoseAsync) { Seconds = 12, Uses = "archive" },
        new("import-sql", DataSteps.SqlAsync) { Seconds = 8, Weight = 2, Verbs = ["sqlite create", "sqlite import", "sqlite delete"] },
        new("import-documents", DataSteps.DocumentsAsync)
        {
            Seconds = 8,
            Verbs =
            [
                "bucket import", "bucket index", "bucket update", "bucket delete", "bucket set-expiry", "bucket drop-collection",
                "bucket vacuum",
            ],
        },
        new("import-keys", DataSteps.KeysAsync) { Seconds = 5, Verbs = ["import"] },
        new("import-journal", DataSteps.JournalAsync) { Seconds = 5, Verbs = ["journal migrate", "journal drop"] },
        new("long-scripts", LongScriptStep.RunAsync) { Seconds = 4 },
        new("slots", DataSteps.SlotsAsync) { Seconds = 4, Verbs = ["slot create", "slot limits", "slot advance", "slot drop"] },
        new("damage", RescueSteps.DamageAsync) { Seconds = 8, IsAlone = true, Verbs = ["repair"] },
        new("lose-majority", RescueSteps.LoseMajorityAsync) { Seconds = 35, IsAlone = true, Verbs = ["unsafe-recover"] },
        new(Slip.StepName, CarelessOperator.SlipAsync) { Weight = 0, IsAlone = true },

        Fault("kill", ProcessFaults.KillAsync, ["leader", "leader", "follower", "majority", "all"]) with { Weight = 5 },
        Fault("crash-loop", ProcessFaults.CrashLoopAsync, Targets) with { Seconds = 6 },
        Fault("pause", ProcessFaults.PauseAsync, Targets) with { Weight = 2 },
        Fault("hasty-restarts", ProcessFaults.RestartHastilyAsync) with { Choices = [["0.5s", "1s", "3s"]], Seconds = 10 },
        Fault("transfer-without", ProcessFaults.TransferWithoutAsync, Targets) with { Choices = [Targets, ["8s"]] },
        Fault("isolate", NetworkFaults.IsolateAsync, Targets, Cuts) with { Weight = 4, Uses = "network" },
        Fault("halves", NetworkFaults.HalvesAsync, Cuts) with { Uses = "network" },
        Fault("one-way", NetworkFaults.OneWayAsync, ["deaf", "dumb"]) with { Weight = 2, Uses = "network" },
        Fault("ring", NetworkFaults.RingAsync) with { Uses = "network" },
        Fault("cut-off-a-quorum", NetworkFaults.CutOffQuorumAsync, Cuts) with { Choices = [Cuts, ["0.3s"]], Seconds = 8, IsAlone = true },
        Fault("cut-clients", NetworkFaults.CutClientsAsync, Cuts) with { Choices = [Cuts, ["1s", "3s"]], Weight = 2, Uses = "network" },
        Fault("hang-disk", DiskFaults.HangAsync, Targets) with { Weight = 2, Uses = "disk" },
        Fault("fill-disk", DiskFaults.FillAsync, Targets) with { Uses = "disk" },
        Fault("tight-disks", DiskFaults.TightenAsync) with { Choices = [["12s"]], Weight = 2, ComesFirst = true, Uses = "disk" },
        Fault("low-disks", LowDisksStep.RunAsync) with { Choices = [["22s"]], IsAlone = true, Uses = "disk" },
        Fault("unmount-archive", DiskFaults.UnmountArchiveAsync) with { Uses = "archive" },
        Fault("leap", ClockFaults.LeapAsync, Targets, Leaps) with { Seconds = 10, Uses = "clocks" },
        Fault("boot-with-wrong-clock", ClockFaults.BootAsync, Targets, Leaps) with { Seconds = 12, Uses = "clocks" },
        Fault("all-leap", ClockFaults.AllLeapAsync, Leaps) with { Seconds = 13, Uses = "clocks", IsAlone = true },
        Fault("kill-application", ApplicationFaults.KillAsync, Applications) with { Weight = 3, Uses = "applications" },
        Fault("freeze-application", ApplicationFaults.FreezeAsync, Applications) with { Weight = 3, Uses = "applications" },
    ];

    public static StepKind Named(string name) => Array.Find(All, kind => kind.Name == name)
        ?? throw new FormatException($"there is no step '{name}', only: {string.Join(", ", All.Select(kind => kind.Name))}");

    private static StepKind Fault(string name, Func<World, Step, Task> run, params string[][] choices) =>
        new(name, run) { IsFault = true, Choices = [.. choices, Holds] };
}
