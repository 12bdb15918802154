using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Commands.Table;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// The node's part of the scripting commands (docs/design/scripts.md). It remembers the sources that pass through it, and sends the
/// commands that manage scripts and functions to the first shard, which stores them.
/// </summary>
internal static class ScriptRouting
{
    [ThreadStatic]
    private static ArgumentList? _rewritten;

    /// <summary>Null for a command that travels to its shard like any other.</summary>
    public static CommandHandler? HandlerOf(DataCommand command) => command.Name switch
    {
        "eval" or "eval_ro" => (router, arguments) => Eval(router, command, arguments),
        "evalsha" => (router, arguments) => EvalSha(router, command, ScriptCommands.Eval, arguments),
        "evalsha_ro" => (router, arguments) => EvalSha(router, command, ScriptCommands.EvalReadOnly, arguments),
        "script" => Script,
        "function" => Function,
        _ => null,
    };

    private static ArgumentList Rewritten => _rewritten ??= new ArgumentList();

    private static void Eval(CommandRouter router, DataCommand command, CommandArguments arguments)
    {
        if (Remember(router, arguments[1]) is not null) router.Keys.Call(command, arguments);
    }

    private static void EvalSha(CommandRouter router, DataCommand byHash, DataCommand bySource, CommandArguments arguments)
    {
        var script = Find(router.Services, arguments[1]);
        if (script is null || IsStored(router, script))
        {
            router.Keys.Call(byHash, arguments);
            return;
        }

        Rewritten.Add(bySource.NameBytes);
        Rewritten.Add(script.Source);
        for (int i = 2; i < arguments.Count; i++) Rewritten.Add(arguments[i]);
        CallRewritten(router, bySource);
    }

    /// <summary>While the first shard has no leader, the source travels with the call.</summary>
    private static bool IsStored(CommandRouter router, NodeScript script) =>
        script.IsStoredIn(router.Map.First, router.Backend!.Router, router.Session.Policy)
        && router.Backend.Directory[router.Map.First].Leadership.Leader is not null;

    private static bool Store(CommandRouter router, CommandArguments arguments) =>
        router.Keys.CallShards([router.Map.First], arguments, writes: true, needsAll: true);

    private static void Script(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "LOAD"u8) && arguments.Count == 3) Load(router, arguments);
        else if (arguments.Is(1, "EXISTS"u8) && arguments.Count > 2) Exists(router, arguments);
        else if (arguments.Is(1, "KILL"u8)) router.Keys.CallShards(router.Map.Serving, arguments, writes: false, needsAll: false);
        else if (arguments.Is(1, "SHOW"u8) && Find(router.Services, arguments[2]) is { } known)
            router.Answer((ref output, _, _) => output.Bulk(known.Source), arguments);
        else if (arguments.Is(1, "DEBUG"u8) && arguments.Count == 3)
            router.Local(arguments.Is(2, "NO"u8) ? "+OK\r\n"u8 : "-ERR the script debugger is not supported\r\n"u8);
        else if (!arguments.Is(1, "FLUSH"u8)) HelpOrCall(router, ScriptCommands.Script, arguments);
        else if (Store(router, arguments) && ScriptCommands.HasFlushMode(arguments)) FlushNodes(router);
    }

    private static void FlushNodes(CommandRouter router)
    {
        router.Services.Scripts.Clear();
        var shards = router.Backend!.Router;
        // After the commit, or a node could read a script again and keep it.
        router.Round.EndWith(() =>
        {
            shards.Code.Clear();
            shards.Broker.FlushScriptsOfPeers(TimeProvider.System.GetUtcNow());
            return shards.Broker.ConfirmAsync();
        });
    }

    private static void Function(CommandRouter router, CommandArguments arguments)
    {
        if (FunctionChange.IsOne(arguments)) FunctionChange.Begin(router, arguments);
        else if (arguments.Is(1, "KILL"u8)) router.Keys.CallShards(router.Map.Serving, arguments, writes: false, needsAll: false);
        else if (arguments.Count != 2 || !arguments.Is(1, "STATS"u8) || !BusyScripts.TryReportFunction(router))
            HelpOrCall(router, ScriptCommands.Function, arguments);
    }

    /// <summary>A shard answers the other subcommands.</summary>
    private static void HelpOrCall(CommandRouter router, DataCommand command, CommandArguments arguments)
    {
        if (!arguments.Is(1, "HELP"u8))
        {
            router.Keys.Call(command, arguments);
            return;
        }

        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        Subcommands.HelpOrRefuse(ref output, command.Name, arguments);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    private static void Load(CommandRouter router, CommandArguments arguments)
    {
        if (Remember(router, arguments[2]) is not { } script) return;
        if (router.IsCollecting) router.Local([.. "$40\r\n"u8, .. script.Hash, .. "\r\n"u8]);
        else Store(router, arguments);
    }

    private static void Exists(CommandRouter router, CommandArguments arguments)
    {
        Rewritten.Add(arguments[0]);
        Rewritten.Add(arguments[1]);
        for (int i = 2; i < arguments.Count; i++)
        {
            if (Find(router.Services, arguments[i]) is not null) Rewritten.Add(ScriptCommands.KnownHash);
            else Rewritten.Add(arguments[i].Length == ScriptHash.Length ? arguments[i] : default);
        }

        CallRewritten(router, ScriptCommands.Script);
    }

    private static void CallRewritten(CommandRouter router, DataCommand command)
    {
        try
        {
            router.Keys.Call(command, Rewritten.Arguments);
        }
        finally
        {
            Rewritten.Clear();
        }
    }

    public static NodeScript? Find(RespServices services, ReadOnlySpan<byte> text)
    {
        Span<byte> hash = stackalloc byte[ScriptHash.Length];
        return ScriptHash.TryNormalize(text, hash) ? services.Scripts.FindByHash(hash) : null;
    }

    /// <summary>Replies with the error and returns null if the source is invalid.</summary>
    private static NodeScript? Remember(CommandRouter router, ReadOnlySpan<byte> source)
    {
        if (router.Services.Scripts.FindBySource(source) is { } known)
        {
            known.DoubtShards();
            return known;
        }

        if (ScriptCommands.Check(source) is { } error)
        {
            router.Fail(error);
            return null;
        }

        var script = new NodeScript(source);
        router.Services.Scripts.Add(script);
        return script;
    }
}
