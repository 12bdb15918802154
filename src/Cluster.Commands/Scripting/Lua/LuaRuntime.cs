using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Platform.Memory;
using static Cluster.Commands.Scripting.Lua.LuaNative;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// A native Lua state with its limits, and the boundary between it and managed code. One thread uses it at a time.
/// An exception other than a script's own error aborts the run: it is kept, every further call into managed code raises an error, and it
/// is thrown again when Lua has unwound.
/// </summary>
internal sealed unsafe class LuaRuntime : IDisposable
{
    public const int MemoryBytesMax = 256 << 20;

    private const int BytesPerStep = 256;
    private const int StepsPerError = 200;

    private readonly List<(string Name, LuaFunction Body)> _functions = [];
    private readonly LuaAllocator _allocator = new();
    private readonly MemoryLease _lease = new(MemoryBudget.OfProcess);
    private readonly Action<long> _spend;
    private WeakGCHandle<LuaRuntime> _self;
    private nint _state;
    private Exception? _abort;
    private bool _isInLua;
    private bool _wasRefused;
    private bool _isNodeShort;

    /// <param name="spend">Counts steps of work. It stops the run by throwing.</param>
    public LuaRuntime(Action<long> spend)
    {
        _spend = spend;
        Buffer = new LimitedBuffer(this);

        // The finalizer closes the state, which calls the allocator.
        _self = new WeakGCHandle<LuaRuntime>(this, trackResurrection: true);
        _state = lua_newstate(&OnAllocate, WeakGCHandle<LuaRuntime>.ToIntPtr(_self));
        ExtraSpace(_state) = WeakGCHandle<LuaRuntime>.ToIntPtr(_self);

        // Nearly all that a run makes dies with it. Its memory is then reused while it is still in the processor's cache.
        _ = lua_gc(_state, GenerationalMode);
    }

    ~LuaRuntime() => Close();

    public LuaStack Main => new(this, _state);

    public long MemoryBytes { get; private set; }

    /// <summary>Shared by nested calls of managed functions. The running one owns the bytes from <see cref="BufferStart"/> on.</summary>
    public ByteBuffer Buffer { get; }

    public int BufferStart { get; private set; }

    public static CommandLimitException TooMuchMemory() => new($"ERR the script needs more than {MemoryBytesMax >> 20} MiB of memory");

    /// <summary>Also checks the memory limit, which the allocator cannot enforce against managed code.</summary>
    public void Spend(long steps)
    {
        ThrowIfAborted();
        _spend(steps);
        if (Fits(0)) return;
        CollectGarbage();
        if (!Fits(0)) throw Shortage();
    }

    public void CollectGarbage()
    {
        _spend(MemoryBytes / BytesPerStep);
        _ = lua_gc(_state, FullCollection);
        _lease.ShrinkTo(Footprint(0));
    }

    public void PushFunction(string name, LuaFunction body)
    {
        lua_pushinteger(_state, _functions.Count);
        lua_pushcclosure(_state, &OnCall, upvalues: 1);
        _functions.Add((name, body));
    }

    /// <summary>Returns false if the function raised an error, which is then on the stack.</summary>
    public bool TryCall(nint thread, int arguments, int results, int handler)
    {
        _isInLua = true;
        int status = lua_pcallk(thread, arguments, results, handler, 0, 0);
        _isInLua = false;
        ThrowIfAborted();
        return status == OutOfMemory ? throw Shortage() : status == 0;
    }

    /// <summary>Prepares for the next run, however this one ended.</summary>
    public void EndRun()
    {
        lua_settop(_state, 0);
        (_abort, _wasRefused) = (null, false);
        Buffer.Reset();
        _lease.ShrinkTo(Footprint(0));
    }

    public void Dispose()
    {
        Close();
        GC.SuppressFinalize(this);
    }

    /// <summary>A word before each state that Lua leaves to its host, and copies to new coroutines.</summary>
    private static ref nint ExtraSpace(nint thread) => ref ((nint*)thread)[-1];

    private static LuaRuntime Of(nint handle) =>
        WeakGCHandle<LuaRuntime>.FromIntPtr(handle).TryGetTarget(out var runtime) ? runtime : throw new ObjectDisposedException("Lua");

    // Nothing may be inlined into these two. A call without a GC transition makes the compiler poll for a collection, and it can put that
    // poll behind the switch back to native mode. The thread then returns to Lua in managed mode, and its next callback ends the process.
    [UnmanagedCallersOnly]
    private static void* OnAllocate(nint context, void* block, nuint oldSize, nuint newSize) => Allocate(context, block, oldSize, newSize);

    [UnmanagedCallersOnly]
    private static int OnCall(nint thread) => Dispatch(thread);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void* Allocate(nint context, void* block, nuint oldSize, nuint newSize)
    {
        var runtime = Of(context);

        // For a new block Lua passes a type code as the old size.
        long growth = (long)newSize - (block is null ? 0 : (long)oldSize);
        if (growth > 0 && !runtime.MayGrow(growth)) return null;
        runtime.MemoryBytes += growth;
        return runtime._allocator.Resize(block, oldSize, newSize);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int Dispatch(nint thread)
    {
        var runtime = Of(ExtraSpace(thread));
        int outerStart = runtime.BufferStart;
        runtime.BufferStart = runtime.Buffer.Length;
        runtime._isInLua = false;
        int results = runtime.Invoke(new LuaStack(runtime, thread), (int)lua_tonumberx(thread, FirstUpvalue, null));
        runtime._isInLua = true;
        runtime.Buffer.Truncate(runtime.BufferStart);
        runtime.BufferStart = outerStart;
        return results;
    }

    private int Invoke(LuaStack lua, int function)
    {
        try
        {
            if (_abort is null)
            {
                Spend(1);
                return _functions[function].Body(lua);
            }
        }
        catch (LuaException error)
        {
            return Raise(lua, error.Message);
        }
        catch (LuaArgumentException error)
        {
            return Raise(lua, $"bad argument #{error.Argument} to '{_functions[function].Name}' ({error.Message})");
        }
        catch (Exception error)
        {
            _abort ??= error;
        }

        lua.Top = 0;
        lua.PushNil();
        return lua.Raise();
    }

    private int Raise(LuaStack lua, string message)
    {
        SpendOrAbort(StepsPerError);
        lua.Top = 0;
        luaL_where(lua.Thread, 1);
        lua.Push(Encoding.Latin1.GetString(lua.Bytes(1)) + message);
        return lua.Raise();
    }

    private bool MayGrow(long bytes)
    {
        // One instruction can copy a huge string, so the count of instructions does not bound the time.
        if (bytes >= 4 * BytesPerStep) SpendOrAbort(Math.Min(bytes, MemoryBytesMax) / BytesPerStep);
        if (!_isInLua) return true;
        if (_abort is not null) return false;
        bool fits = Fits(bytes);

        // After a refusal Lua collects all garbage and asks once more.
        if (!fits && _wasRefused) _abort = Shortage();
        else if (!fits) SpendOrAbort(MemoryBytes / BytesPerStep);
        _wasRefused = !fits;
        return fits;
    }

    private bool Fits(long more)
    {
        bool isAllowed = more <= MemoryBytesMax - MemoryBytes;
        if (isAllowed && _lease.TryCover(Footprint(more))) return true;
        _isNodeShort = isAllowed;
        return false;
    }

    /// <summary>The C library adds about a quarter to Lua's small blocks.</summary>
    private long Footprint(long more) => (MemoryBytes + more) * 5 / 4 + Buffer.Capacity;

    private CommandLimitException Shortage() => _isNodeShort ? CommandLimitException.NoMemory() : TooMuchMemory();

    private void SpendOrAbort(long steps)
    {
        try
        {
            if (_abort is null) _spend(steps);
        }
        catch (Exception error)
        {
            _abort = error;
        }
    }

    private void ThrowIfAborted()
    {
        if (_abort is not null) ExceptionDispatchInfo.Throw(_abort);
    }

    private void Close()
    {
        if (_state == 0) return;
        lua_close(_state);
        _allocator.FreeKept();
        _lease.Dispose();
        _state = 0;
        _self.Dispose();
    }

    private sealed class LimitedBuffer(LuaRuntime runtime) : ByteBuffer
    {
        protected override void Growing(long bytes)
        {
            if (bytes > MemoryBytesMax) throw TooMuchMemory();
            runtime.Spend(bytes / BytesPerStep);
            // Its content is about to become a string of Lua, which the allocator cannot refuse.
            if (!runtime._lease.TryCover(runtime.Footprint(2 * bytes))) throw CommandLimitException.NoMemory();
        }
    }
}
