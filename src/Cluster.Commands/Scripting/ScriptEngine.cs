using System.Text;
using Cluster.Commands.Scripting.Libraries;
using Cluster.Platform.Memory;

namespace Cluster.Commands.Scripting;

/// <summary>
/// One sandboxed Lua state with the scripts and libraries that it has compiled. It is only a cache: any run may meet a new engine.
/// Its other members may be used only between <see cref="BeginRun"/> and <see cref="EndRun"/>.
/// </summary>
internal sealed class ScriptEngine : IDisposable
{
    public const string ScriptChunk = "user_script";
    public const string CompileError = "ERR Error compiling script (new function): ";

    private const int CompiledMax = 1024;
    private static int CompiledBytesMax => MemoryBudget.Scale(16 << 20);

    /// <summary>About a fifth of a second.</summary>
    private const long LoadStepsMax = 2_000_000;

    /// <summary>The hook ticks every 1,000 instructions.</summary>
    private const int StepsPerTick = 100;

    private readonly LuaRuntime _runtime;
    private readonly RedisLibrary _redis = new();
    private readonly FunctionRegistration _registration = new();
    private readonly MathLibrary _math;
    private readonly JsonLibrary _json;
    private Keyspace? _keys;
    private long _lastNumber;
    private long _loadSteps;

    public ScriptEngine()
    {
        _runtime = new LuaRuntime(Spend);
        var sorter = new PairSorter(_runtime.Buffer);
        (_math, _json) = (new MathLibrary(() => _keys!.Random), new JsonLibrary(sorter));
        Scripts = new ScriptCache<CompiledCode>(CompiledMax, CompiledBytesMax, code => Forget(code.Number));
        Libraries = new ScriptCache<CompiledCode>(CompiledMax, CompiledBytesMax, code => Forget(code.Number));
        LuaSandbox.Install(Lua,
        [
            ("base", [.. BaseLibrary.Functions, ("tick", Tick)]),
            ("string", StringLibrary.Functions), ("patterns", PatternLibrary.Functions),
            ("table", TableLibrary.Functions), ("math", _math.Functions), ("bit", BitLibrary.Functions),
            ("cjson", _json.Functions), ("cmsgpack", new MessagePackLibrary(sorter).Functions), ("redis", _redis.Functions),
            ("struct", StructLibrary.Functions), ("registration", _registration.Functions),
        ]);
        Lua.PushTable();
        Lua.Store(LuaSlot.Compiled);
    }

    public ScriptCache<CompiledCode> Scripts { get; }

    public ScriptCache<CompiledCode> Libraries { get; }

    public long MemoryBytes => _runtime.MemoryBytes;

    public List<ScriptLogLine> Logged => _redis.Logged;

    private LuaStack Lua => _runtime.Main;

    public void BeginRun(Keyspace keys)
    {
        _keys = keys;
        _redis.BeginRun(keys);
    }

    public void EndRun()
    {
        _keys = null;
        _runtime.EndRun();
        _redis.EndRun();
        _math.Reset();
        _json.Reset();
    }

    public void CollectGarbage() => _runtime.CollectGarbage();

    public void Dispose() => _runtime.Dispose();

    /// <exception cref="ScriptException">The source is invalid.</exception>
    public CompiledCode CompileScript(ReadOnlySpan<byte> source)
    {
        if (Scripts.FindBySource(source) is { } known) return known;
        var flags = Shebang.FlagsOfScript(source);
        Lua.Push(LuaSlot.ScriptEnvironment);
        if (!LuaSandbox.TryCompile(Lua, Shebang.Code(source), ScriptChunk)) throw new ScriptException(CompileError + TextOnTop());
        var script = new CompiledCode(source, Keep()) { Flags = flags };
        Scripts.Add(script);
        return script;
    }

    /// <summary>Runs the code of a library whose shebang was checked, so that it registers its functions.</summary>
    /// <exception cref="ScriptException">The source is invalid, or its code fails.</exception>
    public CompiledCode LoadLibrary(ReadOnlySpan<byte> source)
    {
        if (Libraries.FindBySource(source) is { } known) return known;
        Lua.Push(LuaSlot.ErrorHandler);
        Lua.Push(LuaSlot.LibraryEnvironment);
        if (!LuaSandbox.TryCompile(Lua, Shebang.Code(source), "user_function"))
            throw new ScriptException("ERR Error compiling function: " + TextOnTop());

        CompiledCode? library = null;
        Lua.PushTable();
        (_registration.Callbacks, _registration.Registered, _loadSteps) = (Keep(), [], 0);
        LuaSandbox.ShowToLibraries(Lua, LuaSlot.LoadingGlobals);
        try
        {
            if (!Lua.TryCall(0, 0, handler: -2)) throw new ScriptException("ERR Error registering functions: " + ErrorOnTop().Text);
            if (_registration.Registered.Count == 0) throw new ScriptException("ERR No functions registered");
            library = new CompiledCode(source, _registration.Callbacks) { Functions = [.. _registration.Registered] };
            Libraries.Add(library);
            return library;
        }
        finally
        {
            Lua.Pop(Lua.Top);
            _registration.Registered = null;
            LuaSandbox.ShowToLibraries(Lua, LuaSlot.FunctionGlobals);
            if (library is null) Forget(_registration.Callbacks);
        }
    }

    /// <summary>The call's keys begin at argument 3, and its other arguments follow them.</summary>
    public void RunScript(CompiledCode script, ref CommandCall call, int keys, bool isReadOnly)
    {
        Lua.Push(LuaSlot.ScriptGlobals);
        Lua.Push("KEYS"u8);
        PushArguments(call.Arguments, 3, keys);
        Lua.SetPair(1);
        Lua.Push("ARGV"u8);
        PushArguments(call.Arguments, 3 + keys, call.Count - 3 - keys);
        Lua.SetPair(1);
        PushCompiled(script);
        Run(ref call, arguments: 0, script.Hash, isReadOnly);
    }

    /// <inheritdoc cref="RunScript"/>
    public void RunFunction(CompiledCode library, int function, ref CommandCall call, int keys, bool isReadOnly)
    {
        PushCompiled(library);
        Lua.PushItem(-1, function + 1);
        PushArguments(call.Arguments, 3, keys);
        PushArguments(call.Arguments, 3 + keys, call.Count - 3 - keys);
        Run(ref call, arguments: 2, call[1], isReadOnly);
    }

    /// <summary>Leaves the error handler at index 1.</summary>
    private void PushCompiled(CompiledCode code)
    {
        Lua.Pop(Lua.Top);
        Lua.Push(LuaSlot.ErrorHandler);
        Lua.Push(LuaSlot.Compiled);
        Lua.PushItem(-1, code.Number);
    }

    private void Run(ref CommandCall call, int arguments, scoped ReadOnlySpan<byte> name, bool isReadOnly)
    {
        (_redis.IsReadOnly, _redis.MayHaveWritten) = (isReadOnly, false);
        bool hasReturned = Lua.TryCall(arguments, 1, handler: 1);
        var reply = new LuaToResp(Lua, _redis.Protocol, _redis.MayHaveWritten);
        if (hasReturned)
        {
            reply.Write(ref call.Reply);
            return;
        }

        var (text, place) = ErrorOnTop();
        if (place is not null) text += $" script: {Encoding.Latin1.GetString(name)}, on {place}.";
        reply.WriteError(ref call.Reply, Encoding.Latin1.GetBytes(text));
    }

    private void PushArguments(CommandArguments arguments, int first, int count)
    {
        Lua.Spend(1 + count);
        Lua.PushTable(items: count);
        for (int i = 0; i < count; i++)
        {
            Lua.Push(arguments[first + i]);
            Lua.SetItem(-2, i + 1);
        }
    }

    /// <summary>Reads what the error handler has returned. If that has failed itself, the error is a string.</summary>
    private (string Text, string? Place) ErrorOnTop()
    {
        if (Lua.TypeAt(-1) != LuaType.Table) return ("ERR " + TextOnTop(), null);
        Lua.PushItem(-1, 1);
        return (TextOnTop(), Lua.PushItem(-2, 2) == LuaType.String ? TextOnTop() : null);
    }

    private string TextOnTop()
    {
        var text = Lua.TypeAt(-1) == LuaType.String ? Lua.Bytes(-1) : "unknown error"u8;
        return Encoding.Latin1.GetString(text[..Math.Min(text.Length, 64 << 10)]);
    }

    /// <summary>Pops a value into the table of compiled code, and returns its number.</summary>
    private long Keep()
    {
        Put(++_lastNumber);
        return _lastNumber;
    }

    private void Forget(long number)
    {
        Lua.PushNil();
        Put(number);
    }

    private void Put(long number)
    {
        Lua.Push(LuaSlot.Compiled);
        Lua.PushCopy(-2);
        Lua.SetItem(-2, number);
        Lua.Pop(2);
    }

    /// <summary>One instruction can scan a large table or string, so their number does not bound the time.</summary>
    private int Tick(LuaStack lua)
    {
        lua.Spend(StepsPerTick);
        _keys?.Staged.CheckClock();
        return 0;
    }

    private void Spend(long steps)
    {
        if (_registration.Registered is not null && (_loadSteps += steps) > LoadStepsMax)
            throw new CommandLimitException("ERR FUNCTION LOAD timeout");
        _keys?.Spend(steps);
    }
}
