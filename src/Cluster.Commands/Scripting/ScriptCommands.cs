using System.Text;
using static Cluster.Commands.Table.CommandTraits;

namespace Cluster.Commands.Scripting;

/// <summary>The commands that run scripts and functions, and SCRIPT, as one shard carries them out (docs/redis/commands.md).</summary>
internal static class ScriptCommands
{
    private const string Arguments = "numkeys [key ...] [arg ...]";
    private const string Subcommand = "subcommand [argument ...]";

    private static readonly KeyPositions Keys = KeyPositions.Counted(2);

    public static readonly DataCommand Eval = new("eval", -3, Write | NoScript, Keys, "script " + Arguments,
        "Runs a Lua script atomically on the shard of its keys.", (ref call) => Run(ref call, Source.Given, isReadOnly: false));

    public static readonly DataCommand EvalReadOnly = new("eval_ro", -3, ReadOnly | NoScript, Keys, "script " + Arguments,
        "Runs a Lua script that does not write.", (ref call) => Run(ref call, Source.Given, isReadOnly: true));

    public static readonly DataCommand EvalSha = new("evalsha", -3, Write | NoScript, Keys, "sha1 " + Arguments,
        "Runs a known script by its hash.", (ref call) => Run(ref call, Source.Hash, isReadOnly: false));

    public static readonly DataCommand EvalShaReadOnly = new("evalsha_ro", -3, ReadOnly | NoScript, Keys, "sha1 " + Arguments,
        "Runs a known script that does not write, by its hash.", (ref call) => Run(ref call, Source.Hash, isReadOnly: true));

    public static readonly DataCommand Script = new("script", -2, Write | NoScript, KeyPositions.NoKey, Subcommand,
        "Loads, finds, forgets and stops scripts.", ManageScripts);

    public static readonly DataCommand Function = new("function", -2, Write | NoScript, KeyPositions.NoKey, Subcommand,
        "Loads, lists, deletes, dumps and restores libraries of functions, and stops functions.", FunctionCommand.Run);

    public static readonly DataCommand[] All =
    [
        Eval, EvalReadOnly, EvalSha, EvalShaReadOnly, Script, Function,
        new("fcall", -3, Write | NoScript, Keys, "function " + Arguments, "Runs a function atomically on the shard of its keys.",
            (ref call) => Run(ref call, Source.Function, isReadOnly: false)),
        new("fcall_ro", -3, ReadOnly | NoScript, Keys, "function " + Arguments, "Runs a function that does not write.",
            (ref call) => Run(ref call, Source.Function, isReadOnly: true)),
    ];

    private enum Source
    {
        Given,
        Hash,
        Function,
    }

    /// <summary>In SCRIPT EXISTS, a node puts this in place of a hash that it knows itself.</summary>
    public static ReadOnlySpan<byte> KnownHash => "*"u8;

    private static ReadOnlySpan<byte> NoSuchScript => "NOSCRIPT No matching script. Please use EVAL."u8;

    /// <summary>Returns the error for a script's shebang or syntax, if there is one. It needs no Lua state.</summary>
    public static byte[]? Check(ReadOnlySpan<byte> source)
    {
        try
        {
            Shebang.FlagsOfScript(source);
            LuaTranslator.Translate(Shebang.Code(source), ScriptEngine.ScriptChunk);
            return null;
        }
        catch (Exception error) when (error is ScriptException or LuaException)
        {
            return Encoding.Latin1.GetBytes((error is LuaException ? ScriptEngine.CompileError : "") + error.Message);
        }
    }

    /// <summary>Whether the script has a valid shebang with the flag `no-writes`.</summary>
    public static bool DeclaresNoWrites(ReadOnlySpan<byte> source)
    {
        try
        {
            return Shebang.FlagsOfScript(source)?.HasFlag(ScriptFlags.NoWrites) == true;
        }
        catch (ScriptException)
        {
            // Running the script reports the error.
            return false;
        }
    }

    /// <summary>The kind of script that the command asks to stop, if it is SCRIPT KILL or FUNCTION KILL.</summary>
    public static ScriptKind KindToKill(CommandArguments command) =>
        command.Count != 2 || !command.Is(1, "KILL"u8) ? ScriptKind.None
        : command.Is(0, "SCRIPT"u8) ? ScriptKind.Script
        : command.Is(0, "FUNCTION"u8) ? ScriptKind.Function
        : ScriptKind.None;

    /// <summary>Whether the arguments of a FLUSH subcommand are valid.</summary>
    public static bool HasFlushMode(CommandArguments flush) =>
        flush.Count == 2 || (flush.Count == 3 && (flush.Is(2, "SYNC"u8) || flush.Is(2, "ASYNC"u8)));

    /// <summary>A shard stops the script when the request arrives. The request itself is evaluated later, and only reports that.</summary>
    internal static void AnswerKill(ref CommandCall call)
    {
        var host = call.Keys.Scripts;
        if (host.Killed != KindToKill(call.Arguments))
        {
            call.Fail("NOTBUSY No scripts in execution right now."u8);
            return;
        }

        host.Killed = ScriptKind.None;
        call.Reply.Ok();
    }

    internal static void FailSubcommand(ref CommandCall call) => call.Fail(
        $"ERR unknown subcommand or wrong number of arguments for '{call.Arguments.Text(1)}'. Try {call.Name.ToUpperInvariant()} HELP.");

    private static void Run(ref CommandCall call, Source source, bool isReadOnly)
    {
        if (!TryKeyCount(ref call, source, out int keys)) return;
        using var lease = call.Keys.Scripts.Rent(call.Keys);
        call.Keys.RunningScript = source == Source.Function ? ScriptKind.Function : ScriptKind.Script;
        try
        {
            if (source == Source.Function) RunFunction(ref call, lease.Engine, keys, isReadOnly);
            else if ((source == Source.Given ? lease.Engine.CompileScript(call[1]) : FindStored(ref call, lease.Engine)) is not { } script)
                call.Fail(NoSuchScript);
            else if (TryFlags(ref call, script.Flags, ref isReadOnly)) lease.Engine.RunScript(script, ref call, keys, isReadOnly);
            call.Keys.Scripts.Log(lease.Engine.Logged);
        }
        catch (ScriptException invalid)
        {
            call.Fail(invalid.Error);
        }
        finally
        {
            call.Keys.RunningScript = ScriptKind.None;
        }
    }

    private static bool TryKeyCount(ref CommandCall call, Source source, out int keys)
    {
        keys = 0;
        if (!call.TryInteger(2, out long count, source == Source.Function ? "ERR Bad number of keys provided"u8 : default)) return false;
        if (count > call.Count - 3) return call.Fail("ERR Number of keys can't be greater than number of args"u8);
        keys = (int)count;
        return count >= 0 || call.Fail("ERR Number of keys can't be negative"u8);
    }

    /// <summary>The flags other than `no-writes` and `allow-oom` concern states of Redis that a shard does not have.</summary>
    private static bool TryFlags(ref CommandCall call, ScriptFlags? flags, ref bool isReadOnly)
    {
        if (flags is null) return true;
        bool writes = (flags & ScriptFlags.NoWrites) == 0;
        if (writes && isReadOnly) return call.Fail("ERR Can not execute a script with write flag using *_ro command."u8);
        call.Keys.MayUseReserve = (flags & ScriptFlags.AllowOom) != 0;
        if (writes && call.Keys.RefusesData && !call.Keys.MayUseReserve) return call.Fail(MemoryRules.Full);
        (isReadOnly, call.Keys.RefusesData) = (!writes, false);
        return true;
    }

    /// <summary>The engine's cache does not decide, because it knows nothing of SCRIPT FLUSH.</summary>
    private static CompiledCode? FindStored(ref CommandCall call, ScriptEngine engine)
    {
        Span<byte> hash = stackalloc byte[ScriptHash.Length];
        if (!ScriptHash.TryNormalize(call[1], hash) || !StoredScripts.Contains(call.Keys, hash)) return null;
        return engine.Scripts.FindByHash(hash) ?? (StoredScripts.Read(call.Keys, hash) is { } source ? engine.CompileScript(source) : null);
    }

    private static void RunFunction(ref CommandCall call, ScriptEngine engine, int keys, bool isReadOnly)
    {
        var library = StoredLibraries.LibraryOf(call[1], call.Keys, engine);
        for (int i = 0; i < library?.Functions.Length; i++)
        {
            if (!Ascii.EqualsIgnoreCase(call[1], library.Functions[i].Name)) continue;
            if (TryFlags(ref call, library.Functions[i].Flags, ref isReadOnly)) engine.RunFunction(library, i, ref call, keys, isReadOnly);
            return;
        }

        call.Fail("ERR Function not found"u8);
    }

    private static void ManageScripts(ref CommandCall call)
    {
        if (call.Is(1, "LOAD"u8) && call.Count == 3) Load(ref call);
        else if (call.Is(1, "EXISTS"u8) && call.Count > 2) Exists(ref call);
        else if (call.Is(1, "SHOW"u8) && call.Count == 3) Show(ref call);
        else if (call.Is(1, "KILL"u8) && call.Count == 2) AnswerKill(ref call);
        else if (!call.Is(1, "FLUSH"u8)) FailSubcommand(ref call);
        else if (HasFlushMode(call.Arguments) || call.Fail("ERR SCRIPT FLUSH only support SYNC|ASYNC option"u8))
        {
            StoredScripts.Clear(call.Keys);
            call.Reply.Ok();
        }
    }

    /// <summary>The client's node has checked the source.</summary>
    private static void Load(ref CommandCall call)
    {
        call.Keys.Spend(call[2].Length / 64);
        byte[] hash = ScriptHash.Of(call[2]);
        StoredScripts.Add(call.Keys, hash, call[2]);
        call.Reply.Bulk(hash);
    }

    private static void Show(ref CommandCall call)
    {
        Span<byte> hash = stackalloc byte[ScriptHash.Length];
        if (ScriptHash.TryNormalize(call[2], hash) && StoredScripts.Read(call.Keys, hash) is { } source) call.Reply.Bulk(source);
        else call.Fail("NOSCRIPT No matching script."u8);
    }

    private static void Exists(ref CommandCall call)
    {
        Span<byte> hash = stackalloc byte[ScriptHash.Length];
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++)
        {
            bool isStored = ScriptHash.TryNormalize(call[i], hash) && StoredScripts.Contains(call.Keys, hash);
            call.Reply.Integer(isStored || call.Is(i, KnownHash) ? 1 : 0);
        }
    }
}
