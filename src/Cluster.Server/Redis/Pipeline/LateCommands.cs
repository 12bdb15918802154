using System.Buffers;
using System.Runtime.InteropServices;
using Cluster.Commands.Protocol;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>One execution of a late command, on the connection's writer.</summary>
internal readonly ref struct LateCall(CommandArguments arguments, ClientSession session, Broker broker, bool isInTransaction)
{
    public CommandArguments Arguments { get; } = arguments;

    public ClientSession Session { get; } = session;

    public Broker Broker { get; } = broker;

    public bool IsInTransaction { get; } = isInTransaction;

    public RespConnection Connection => Session.Connection!;
}

internal delegate void LateHandler(in LateCall call, ref RespOutput output);

/// <summary>
/// The commands of a round that run when their reply is due, such as PUBLISH. All earlier commands of the connection have their outcome
/// by then, so a subscriber never hears of a write before it is readable. In a transaction they run only if the EXEC has succeeded.
/// </summary>
internal sealed class LateCommands
{
    private const int KeptArgumentsMax = 4096;

    private readonly List<LateCommand> _commands = [];
    private readonly List<ArgumentRange> _arguments = [];
    private int _done;

    public int Count => _commands.Count;

    /// <param name="bytes">Keeps the arguments.</param>
    public void Add(LateHandler handler, in LateCall call, ArrayBufferWriter<byte> bytes)
    {
        _commands.Add(new LateCommand(handler, call.Session, call.Broker, call.IsInTransaction, _arguments.Count, call.Arguments.Count));
        for (int i = 0; i < call.Arguments.Count; i++)
        {
            _arguments.Add(new ArgumentRange(bytes.WrittenCount, call.Arguments[i].Length));
            bytes.Write(call.Arguments[i]);
        }
    }

    public bool HasRun(int index) => index < _done;

    public void Run(int index, ReadOnlySpan<byte> bytes, ref RespOutput output)
    {
        var late = _commands[index];
        var ranges = CollectionsMarshal.AsSpan(_arguments).Slice(late.FirstArgument, late.Arguments);
        _done = index + 1;
        late.Handler(new LateCall(new CommandArguments(bytes, ranges), late.Session, late.Broker, late.IsInTransaction), ref output);
    }

    public void Clear()
    {
        if (_commands.Count == 0) return;
        _commands.Clear();
        _arguments.Clear();
        _done = 0;
        if (_arguments.Capacity > KeptArgumentsMax) _arguments.Capacity = _commands.Capacity = 0;
    }

    private readonly record struct LateCommand(
        LateHandler Handler, ClientSession Session, Broker Broker, bool IsInTransaction, int FirstArgument, int Arguments);
}
