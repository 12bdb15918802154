using System.Text;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`redis`: how a script calls commands, and the state of one run that goes with it.</summary>
internal sealed class RedisLibrary
{
    private const int LogLevelNotice = 2;
    private const int LogLevelWarning = 3;
    private const int LogLineBytesMax = 1024;

    private readonly ArgumentList _arguments = new();
    private Keyspace _keys = null!;
    private ReplyBuffer _reply = null!;

    public (string, LuaFunction)[] Functions =>
    [
        ("call", lua => Call(lua) ? 1 : lua.Raise()),
        ("pcall", ProtectedCall),
        ("abort", Abort),
        ("error_reply", ErrorReply),
        ("status_reply", lua => IsOneString(lua) ? lua.Wrap("ok"u8) : 1),
        ("sha1hex", Sha1),
        ("setresp", SetProtocol),
        ("log", Log),
        ("acl_check_cmd", CheckPermission),
        ("set_repl", SetReplication),
        ("replicate_commands", lua => lua.Push(true)),
        ("breakpoint", lua => lua.Push(false)),
        ("debug", _ => 0),
    ];

    public bool IsReadOnly { get; set; }

    /// <summary>The running script has called a command that may have an effect.</summary>
    public bool MayHaveWritten { get; set; }

    /// <summary>The version of RESP in which the script gets replies.</summary>
    public int Protocol { get; private set; }

    public List<ScriptLogLine> Logged { get; } = [];

    public void BeginRun(Keyspace keys)
    {
        (_keys, _reply) = (keys, keys.ScriptReply);
        Protocol = 2;
    }

    public void EndRun()
    {
        _arguments.Clear();
        _reply.Reset();
        Logged.Clear();
        // The runtime has a finalizer, so what it refers to survives a collection. That must not be a closed replica.
        (_keys, _reply) = (null!, null!);
    }

    /// <summary>Raises the table of an error reply, as the functions of `redis` do.</summary>
    public static int Fail(LuaStack lua, string message)
    {
        PushError(lua, message);
        return lua.Raise();
    }

    /// <summary>Returns false, so that a failed step can end with it.</summary>
    private static bool PushError(LuaStack lua, string message)
    {
        lua.Push("ERR " + message);
        lua.Wrap("err"u8);
        return false;
    }

    private static bool IsOneString(LuaStack lua) =>
        (lua.Top == 1 && lua.TypeAt(1) == LuaType.String) || PushError(lua, "wrong number or type of arguments");

    /// <summary>Ends the script as a limit does: none of its writes takes effect, and pcall cannot catch that.</summary>
    private static int Abort(LuaStack lua)
    {
        var text = lua.Top > 0 && lua.IsText(1) ? lua.CheckBytes(1) : "no reason"u8;
        string reason = Encoding.UTF8.GetString(text[..Math.Min(text.Length, LogLineBytesMax)]).ReplaceLineEndings(" ");
        throw new CommandLimitException($"ERR the script has aborted, and has changed nothing: {reason}");
    }

    /// <summary>The first word is the error's code. A single word gets the code ERR.</summary>
    private static int ErrorReply(LuaStack lua)
    {
        if (!IsOneString(lua)) return 1;
        var text = lua.Bytes(1) is [(byte)'-', .. var rest] ? rest : lua.Bytes(1);
        if (!text.Contains((byte)' ')) lua.Buffer.Append("ERR "u8);
        lua.Buffer.Append(text.TrimEnd("\r\n"u8));
        lua.PushBuffer();
        return lua.Wrap("err"u8);
    }

    private static int Sha1(LuaStack lua)
    {
        if (lua.Top != 1) return Fail(lua, "wrong number of arguments");
        var text = lua.IsText(1) ? lua.CheckBytes(1) : default;
        lua.Spend(10 + text.Length / 64);
        return lua.Push(ScriptHash.Write(text, stackalloc byte[ScriptHash.Length]));
    }

    /// <summary>Only checks the argument: every write is replicated.</summary>
    private static int SetReplication(LuaStack lua)
    {
        if (lua.Top != 1) return Fail(lua, "redis.set_repl() requires one argument.");
        lua.TryNumber(1, out double flags);
        return flags is >= 0 and < 4 ? 0 : Fail(lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }

    private int ProtectedCall(LuaStack lua)
    {
        Call(lua);
        return 1;
    }

    /// <summary>Pushes the reply. Returns false if it is an error.</summary>
    private bool Call(LuaStack lua)
    {
        if (!TryReadArguments(lua)) return false;
        var arguments = _arguments.Arguments;
        var command = DataCommands.Find(arguments[0]);
        if (command is null && !NodeCommands.IsRefused(arguments[0])) return PushError(lua, "Unknown Redis command called from script");
        if (command?.Accepts(arguments.Count) == false) return PushError(lua, "Wrong number of args calling Redis command from script");
        if (command is null || (command.Traits & CommandTraits.NoScript) != 0)
            return PushError(lua, "This Redis command is not allowed from script");
        if (IsReadOnly && command.IsWrite) return PushError(lua, "Write commands are not allowed from read-only scripts.");

        MayHaveWritten |= !command.HasAny(CommandTraits.ReadOnly);
        _reply.Clear();
        _keys.Commands.Run(command, arguments, Protocol, _reply);
        new RespToLua(lua, _reply.Span).Push();
        return _reply.Span[0] != '-';
    }

    private bool TryReadArguments(LuaStack lua)
    {
        int count = lua.Top;
        if (count == 0) return PushError(lua, "Please specify at least one argument for this redis lib call");
        _arguments.Clear();
        Span<byte> digits = stackalloc byte[DoubleText.LengthMax];
        long bytes = 0;
        for (int i = 1; i <= count; i++)
        {
            var type = lua.TypeAt(i);
            if (type is not (LuaType.String or LuaType.Number))
                return PushError(lua, "Lua redis lib command arguments must be strings or integers");

            // Adding 0 turns -0 into 0.
            var argument = type == LuaType.String ? lua.Bytes(i) : digits[..DoubleText.Format(lua.Number(i) + 0.0, digits)];
            if ((bytes += argument.Length) > ReplyBuffer.BytesMax) return PushError(lua, "the arguments are larger than 65 MiB");
            _arguments.Add(argument);
        }

        lua.Spend(count / 4 + bytes / 256);
        return true;
    }

    private int CheckPermission(LuaStack lua)
    {
        if (!TryReadArguments(lua)) return lua.Raise();
        var arguments = _arguments.Arguments;
        if (DataCommands.Find(arguments[0]) is not { } command) return Fail(lua, "Invalid command passed to redis.acl_check_cmd()");
        if (!command.Accepts(arguments.Count)) return Fail(lua, "Wrong number of args calling Redis command from script");
        return lua.Push(_keys.Commands.Allows(command, arguments));
    }

    private int SetProtocol(LuaStack lua)
    {
        if (lua.Top != 1) return Fail(lua, "redis.setresp() requires one argument.");
        if (!lua.TryNumber(1, out double version) || (int)version is not (2 or 3)) return Fail(lua, "RESP version must be 2 or 3.");
        Protocol = (int)version;
        return 0;
    }

    private int Log(LuaStack lua)
    {
        if (lua.Top < 2) return Fail(lua, "redis.log() requires two arguments or more.");
        if (!lua.TryNumber(1, out double level)) return Fail(lua, "First argument must be a number (log level).");
        if ((int)level is < 0 or > LogLevelWarning) return Fail(lua, "Invalid debug level.");
        if (level < LogLevelNotice || Logged.Count == ScriptHost.LogLinesMax) return 0;
        var line = new StringBuilder();
        for (int i = 2; i <= lua.Top && line.Length < LogLineBytesMax; i++)
        {
            if (!lua.IsText(i)) continue;
            var text = lua.CheckBytes(i);
            line.Append(i > 2 ? " " : "").Append(Encoding.UTF8.GetString(text[..Math.Min(text.Length, LogLineBytesMax - line.Length)]));
        }

        Logged.Add(new ScriptLogLine(level >= LogLevelWarning, string.Concat(line.ToString().Select(c => char.IsControl(c) ? ' ' : c))));
        return 0;
    }
}
