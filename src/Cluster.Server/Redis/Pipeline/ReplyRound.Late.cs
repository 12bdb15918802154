using System.Buffers;
using System.Runtime.InteropServices;
using Cluster.Actors.PubSub;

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

// A late command runs when its reply is due. All earlier commands of the connection have their outcome then. In a transaction it runs
// only if the EXEC has succeeded.
internal sealed partial class ReplyRound
{
    private readonly List<LateCommand> _late = [];
    private readonly List<ArgumentRange> _lateArguments = [];
    private int _lateDone;

    /// <summary>For a nested round: its transaction has run. Streaming may have freed the reply that says so.</summary>
    private bool _hasRun;

    private readonly record struct LateCommand(
        LateHandler Handler, ClientSession Session, Broker Broker, bool IsInTransaction, int FirstArgument, int Arguments);

    /// <summary>It ends with a change of subscriptions outside a transaction. Only such changes follow until it is answered.</summary>
    public bool ChangesSubscriptions { get; set; }

    /// <summary>It has a late command, perhaps in a transaction.</summary>
    public bool HasLate => _late.Count > 0 || _nested.Exists(static commands => commands.HasLate);

    public void AddLate(LateHandler handler, in LateCall call)
    {
        _plans.Add(new Plan(PlanKind.Late, _late.Count, 0));
        _late.Add(new LateCommand(handler, call.Session, call.Broker, call.IsInTransaction, _lateArguments.Count, call.Arguments.Count));
        for (int i = 0; i < call.Arguments.Count; i++)
        {
            _lateArguments.Add(new ArgumentRange(_local.WrittenCount, call.Arguments[i].Length));
            _local.Write(call.Arguments[i]);
        }
    }

    /// <summary>For a round whose replies are dropped: a client may publish and leave without reading.</summary>
    /// <param name="isComplete">False if some commands did not run. Then only the transactions that did run are finished.</param>
    public void RunRemainingLate(bool isComplete)
    {
        foreach (var plan in _plans)
        {
            if (plan.Kind == PlanKind.Nested && _nested[plan.Count] is var commands
                && (commands._hasRun || (plan.From < 0 ? isComplete : HasArrayReply(_parts[plan.From]))))
                commands.RunRemainingLate(isComplete: true);
            if (!isComplete || plan.Kind != PlanKind.Late || plan.From < _lateDone) continue;
            var unread = new RespOutput(new ArrayBufferWriter<byte>(), Protocol);
            RunLate(ref unread, plan);
        }
    }

    private bool HasArrayReply(Part part) => _batches[part.Batch].ReplyTo(part.Index).Kind == ReplyKind.Array;

    private void RunLate(ref RespOutput output, Plan plan)
    {
        var late = _late[plan.From];
        var ranges = CollectionsMarshal.AsSpan(_lateArguments).Slice(late.FirstArgument, late.Arguments);
        _lateDone = plan.From + 1;
        var arguments = new CommandArguments(_local.WrittenSpan, ranges);
        late.Handler(new LateCall(arguments, late.Session, late.Broker, late.IsInTransaction), ref output);
    }

    private void DropLate()
    {
        if (_late.Count == 0) return;
        _late.Clear();
        _lateArguments.Clear();
        _lateDone = 0;
        if (_lateArguments.Capacity > 2 * KeptEntriesMax) _lateArguments.Capacity = _late.Capacity = 0;
    }
}
