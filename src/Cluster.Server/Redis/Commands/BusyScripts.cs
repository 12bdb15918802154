using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Config;

namespace Cluster.Server.Redis.Commands;

/// <summary>What clients are told while a script runs long on this node.</summary>
internal static class BusyScripts
{
    public static readonly ConfigSetting Threshold = ConfigSetting.Integer("busy-reply-threshold", 0, long.MaxValue,
        services => services.Config.BusyReplyMillis,
        (services, value) => services.Config.BusyReplyMillis = value) with { Alias = "lua-time-limit" };

    /// <summary>Returns the BUSY error, unless no script has passed the threshold or the command is needed to deal with it.</summary>
    public static string? RefusalOf(CommandRouter router, CommandSpec spec, CommandArguments arguments)
    {
        long threshold = router.Services.Config.BusyReplyMillis;
        if (threshold == 0 || router.Backend?.Directory.Scripts.Oldest() is not { } script) return null;
        bool isAllowed = ((spec.Traits & (CommandTraits.NoAuth | CommandTraits.EndsQueueing)) != 0 && spec.Name != "exec")
            || ScriptCommands.KindToKill(arguments) == script.Kind || (spec.Name == "function" && arguments.Is(1, "STATS"u8));
        if (isAllowed || script.Duration.TotalMilliseconds < threshold) return null;
        return $"BUSY Redis is busy running a script. You can only call {(script.Kind == ScriptKind.Script ? "SCRIPT" : "FUNCTION")} KILL.";
    }

    /// <summary>Answers FUNCTION STATS if a function runs on this node. It leaves out the counts, which need a shard.</summary>
    public static bool TryReportFunction(CommandRouter router)
    {
        if (router.Backend!.Directory.Scripts.Oldest() is not { Kind: ScriptKind.Function } running) return false;
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.MapHeader(2);
        output.Bulk("running_script"u8);
        output.MapHeader(3);
        output.Bulk("name"u8);
        output.Bulk(running.Command is [_, var name, ..] ? name : "");
        output.Bulk("command"u8);
        output.ArrayHeader(running.Command.Length);
        foreach (string argument in running.Command) output.Bulk(argument);
        output.Bulk("duration_ms"u8);
        output.Integer((long)running.Duration.TotalMilliseconds);
        output.Bulk("engines"u8);
        output.MapHeader(1);
        output.Bulk("LUA"u8);
        output.MapHeader(0);
        output.Flush();
        router.Round.Plan.EndLocal(from);
        return true;
    }
}
