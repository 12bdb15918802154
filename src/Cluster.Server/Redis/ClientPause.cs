using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;

namespace Cluster.Server.Redis;

/// <summary>CLIENT PAUSE: until when this node takes no commands, or no writes, from its own clients. Thread-safe.</summary>
internal sealed class ClientPause(RespServices services)
{
    private readonly Lock _lock = new();
    private volatile bool _isActive;
    private volatile bool _holdsAll;
    private volatile ReadOnlyFunctions _functions = new(services);
    private long _until;

    public bool IsActive => _isActive;

    /// <summary>A second pause never shortens or weakens the first.</summary>
    public void Begin(long millis, bool onlyWrites)
    {
        if (millis == 0) return;
        lock (_lock)
        {
            _functions = new ReadOnlyFunctions(services);
            _until = Math.Max(_until, Environment.TickCount64 + millis);
            _holdsAll |= !onlyWrites;
            _isActive = true;
        }
    }

    public void End(ClientRegistry clients)
    {
        lock (_lock)
        {
            _until = 0;
            _isActive = _holdsAll = false;
        }

        clients.WakeReaders();
    }

    /// <summary>Called at each tick of the <see cref="ClientGuard"/>.</summary>
    public void Tick(ClientRegistry clients)
    {
        _functions.RetryIfFailed();
        lock (_lock)
            if (_isActive && Environment.TickCount64 >= _until) End(clients);
    }

    /// <summary>A command that is refused anyway gets its error at once. CLIENT UNPAUSE passes, so that any pause can be ended.</summary>
    public bool Holds(CommandArguments arguments, ClientTransaction? transaction)
    {
        if (Environment.TickCount64 >= Volatile.Read(ref _until)) return false;
        if (CommandTable.Find(arguments[0])?.Resolve(arguments) is not { } spec || !spec.Accepts(arguments.Count)) return false;
        if (_holdsAll) return spec.Name is not ("client|unpause" or "auth");
        if (spec.Name != "exec" || transaction is null) return Writes(spec, arguments);
        for (int i = 0; i < transaction.Count; i++)
            if (Writes(transaction.SpecOf(i).Resolve(transaction.ArgumentsOf(i))!, transaction.ArgumentsOf(i))) return true;
        return false;
    }

    private bool Writes(CommandSpec spec, CommandArguments arguments) => spec.Name switch
    {
        "eval" => !ScriptCommands.DeclaresNoWrites(arguments[1]),
        "evalsha" => ScriptRouting.Find(services, arguments[1]) is not { } script || !ScriptCommands.DeclaresNoWrites(script.Source),
        "fcall" => !_functions.Contains(arguments[1]),
        _ => spec.HasAny(CommandTraits.Write | CommandTraits.PausedAsWrite),
    };
}
