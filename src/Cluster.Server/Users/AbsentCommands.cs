using System.Collections.Frozen;
using Cluster.Shards.Batches;

namespace Cluster.Server.Users;

/// <summary>
/// Commands of Redis 8.8 and Valkey 9.1 that this server may lack. Rules may name them, so that their ACL files load. Any other name is
/// refused, because a typing error in `-flushall` would leave that command allowed.
/// </summary>
internal static class AbsentCommands
{
    /// <summary>With all their subcommands.</summary>
    private const string Whole =
        "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan "
        + "arseek arset asking bgrewriteaof bgsave clusterscan commandlog debug delex delifeq digest failover hexpire hexpireat "
        + "hexpiretime hgetdel hgetex hotkeys hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex httl increx lolwut migrate module "
        + "msetex pfdebug pfselftest psync replconf replicaof restore-asking save sentinel shutdown slaveof sync trimslots vadd vcard "
        + "vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim xackdel xcfgset xdelex xidmprecord xnack";

    private static readonly (string Command, string Words)[] Subcommands =
    [
        ("client", "capa import-source"),
        ("cluster",
            "addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports countkeysinslot delslots delslotsrange "
            + "failover flushslot flushslots getkeysinslot getslotmigrations links meet migrateslots migration myshardid replicate reset "
            + "saveconfig set-config-epoch setslot slaves slot-stats syncslots"),
        ("module", "load loadex unload"),
        ("script", "show"),
    ];

    /// <summary>What precedes the dot in the commands of the bundled modules.</summary>
    private static readonly string[] Modules = ["_ft", "bf", "cf", "cms", "ft", "json", "search", "tdigest", "timeseries", "topk", "ts"];

    private static readonly FrozenSet<string> Names =
        Subcommands.SelectMany(row => row.Words.Split(' '), (row, word) => $"{row.Command}|{word}").Concat(Whole.Split(' ')).ToFrozenSet();

    /// <param name="name">In lower case, like `module|load`.</param>
    public static bool Contain(string name) => Names.Contains(name)
        || (name.Split('|') is [var command, [_, ..]] && Names.Contains(command) && !CommandNames.Contain(command))
        || (name.Split('.') is [var module, [_, ..]] && Modules.Contains(module));
}
