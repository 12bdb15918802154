namespace Cluster.Scenarios.Life.Careless;

/// <summary>
/// A task of the operator, as the manual has it. A line is a verb, a Redis command in capitals, or in parentheses something that is done by
/// hand. A word in braces is one of the <see cref="Inputs"/>.
/// </summary>
internal sealed record Chore(string Name, params string[] Lines)
{
    /// <summary>How often a seed chooses it, relative to the others.</summary>
    public int Weight { get; init; } = 1;

    /// <summary>So many members it needs.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>It is done on the spare machine, and begins with an empty one. It changes no running cluster.</summary>
    public bool IsOnSpare { get; init; }

    /// <summary>Its line is typed before it is due, such as a repair of a node that still runs. That is its only mistake.</summary>
    public bool IsTooEarly { get; init; }

    /// <summary>The cluster owes no writes while it has the value that the operator has asked for.</summary>
    public bool MayStopWrites { get; init; }

    /// <summary>It begins another archive, and the earlier moments stay in the old one.</summary>
    public bool LeavesMoments { get; init; }

    public static Chore[] All { get; } =
    [
        new("rotate-secret", "rotate secret --timeout {wait}") { Weight = 2 },
        new("rotate-authority", Begin, Finish) { Weight = 5 },
        new("cancel-authority", Begin, "rotate authority --cancel --keep {keep} --timeout {wait}") { Weight = 2 },
        new("own-authority", "rotate authority --authority {authority} --keep {keep} --timeout {wait}", Finish) { Weight = 3 },
        new("rotate-credentials", "rotate credentials --config {credentials} --timeout {wait}") { Weight = 5 },
        new("environment", "(edit-environment {key})", "{restart}", "rotate credentials --from-environment --timeout {wait}")
        {
            Weight = 2,
        },
        new("keep", "keep --keep {keep}", "dismiss secret authority credentials") { Weight = 2 },
        new("check-keep", "keep check --keep {keep}"),
        new("rekey", "archive rekey --keep {keep} --timeout {wait}") { Weight = 2 },
        new("move", "archive move --to {new-archive} --timeout {wait}", "archive remove --from {old-archive}") { Weight = 3 },
        new("set-archive", "config set archive.url {new-archive} --restart --timeout {wait}") { Weight = 3, LeavesMoments = true },
        new("order-archive", "CONFIG SET cluster.archive.url {new-archive}", "restart --timeout {wait}")
        {
            Weight = 2, LeavesMoments = true,
        },
        new("set-recipient", "config set archive.recipients {recipient} --restart --timeout {wait}", "archive snapshot"),
        new("set-limit", "config set maxmemory {size}") { Weight = 2, MayStopWrites = true },
        new("order-limit", "CONFIG SET maxmemory {size}") { Weight = 2, MayStopWrites = true },
        new("redeploy", "(install {build})", "restart --timeout {wait}") { Weight = 2 },
        new("replace-machine", "token", "start --join {token}", "drain {node}", "(stop {node})", "forget {node}") { Weight = 2 },
        new("role", "role {node} reader", "role {node} voter") { Nodes = 4 },
        new("reshard", "reshard --separate 1", "reshard --join 1"),
        new("tidy", "rebalance", "level raise", "slot limits --max-bytes 8589934592"),
        new("retention", "archive snapshot", "archive retention --from {archive} --keep-for 1"),
        new("restore-keys", $"archive restore {Source} --keys marker:* --as {{name}}: --into {Resp}"),
        new("undo", $"archive undo {Source} --since {{since}} --until {{until}} --keys marker:* --into {Resp}"),
        new("restore", $"archive restore {Source} --to data", Revive) { Weight = 4, IsOnSpare = true },
        new("standby", $"archive follow {Source} --to data --once", "archive open --data data", Revive) { IsOnSpare = true },
        new("found", "start --listen db1 --archive {new-archive} --authority {authority}") { Weight = 2, IsOnSpare = true },
        new("slot", "slot create {name} --kind consumer", "slot drop {name}"),
        new("database", $"sqlite create {Named}", $"sqlite delete {Named}"),
        new("import-sql", $"sqlite import {{database}} {Http}/{{free-name}}", $"sqlite delete {Named}"),
        new("import-documents", $"bucket import {Items} {{documents}}", $"bucket update {Items} {{}} {{\"$set\":{{\"group\":0}}}}"),
        new("index", $"bucket index {Items} group", $"bucket delete {Items} {{}}", $"bucket drop-collection {Items}"),
        new("expiry", $"bucket set-expiry {Named} until --seconds 60", $"bucket vacuum {Named}"),
        new("import-keys", $"import {{dump}} --into {Resp} --db 0:2 --flush"),
        new("import-journal", "journal migrate {name} --sqlite {journal} --snapshot-table none", "journal drop {name} --yes"),
        new("early-replace", "replace {node}") { IsTooEarly = true },
        new("early-advance", "slot advance {name} 1 --shard 0") { IsTooEarly = true },
        new("early-repair", "repair --data data --shard meta") { IsTooEarly = true },
        new("early-recovery", "unsafe-recover --data data --give-up {node} --accept-loss") { IsTooEarly = true },
    ];

    private const string Begin = "rotate authority --keep {keep} --timeout {wait}";
    private const string Finish = "rotate authority --finish --keep {keep} --timeout {wait}";
    private const string Source = "--from {archive} --identity {identity}", Revive = "start --listen db1 --authority {keep}";
    private const string Resp = "tls://{host}:7379", Http = "https://{host}:8379", Named = Http + "/{name}";
    private const string Items = Named + " --collection items";

    public static Chore Of(string name) => Array.Find(All, chore => chore.Name == name)
        ?? throw new FormatException($"there is no chore '{name}', only: {string.Join(", ", All.Select(chore => chore.Name))}");
}
