using System.Text;

namespace Cluster.Actors.Shards;

/// <summary>Runs the commands that a script calls, within its staged evaluation.</summary>
internal sealed class NestedCommands(CommandEvaluator evaluator) : IShardCommands, ICommandSink
{
    private static readonly CommandIndex<CommandInfo> Index =
        new([.. KeyCommand.All, .. DataCommands.All, .. DataCommands.Unlisted, .. ScriptMessages.All]);

    private readonly List<int> _keys = [];
    private ReplyBuffer _reply = null!;
    private int _protocol;
    private Permissions? _caller;
    private byte[] _encodedCaller = [];

    public Keyspace Keyspace { get; set; } = null!;

    public CommandInfo? Find(ReadOnlySpan<byte> name) => Index.Find(name);

    /// <summary>Empty permissions allow everything. Those of the last call are kept, so that a busy user's are decoded once.</summary>
    public void RunAs(ReadOnlySpan<byte> permissions)
    {
        if (permissions.SequenceEqual(_encodedCaller)) return;
        _caller = permissions.IsEmpty ? null : Permissions.Decode(permissions);
        _encodedCaller = permissions.ToArray();
    }

    public bool Allows(CommandInfo command, CommandArguments arguments) => _caller?.Check(command, arguments, _keys) is null;

    public void Run(CommandInfo command, CommandArguments arguments, int protocol, ReplyBuffer reply)
    {
        (_reply, _protocol) = (reply, protocol);
        Keyspace.Spend(4);
        if (_caller?.Check(command, arguments, _keys) is { } denial)
        {
            string prefix = denial.Reason == DenialReason.SortPattern ? "ERR " : "ERR ACL failure in script: ";
            Fail(prefix + denial.Describe(_caller.User, arguments, namesObject: false));
            return;
        }

        foreach (int key in command.Keys.Find(arguments, _keys))
        {
            if (Keyspace.Staged.Owns(arguments[key])) continue;
            Fail("ERR Script attempted to access a non local key in a cluster node: declare it, and give all keys one {tag}"u8);
            return;
        }

        evaluator.BeginNested(command, arguments, _keys);
        if (command is DataCommand data) CommandCall.Run(data, arguments, Keyspace, protocol, reply);
        else ((KeyCommand)command).Handler(this, arguments);
    }

    public void Fail(string error) => Fail(Encoding.UTF8.GetBytes(error));

    public void Fail(ReadOnlySpan<byte> error)
    {
        var output = new RespOutput(_reply, _protocol);
        output.Error(error);
        output.Flush();
    }

    public void Single(CommandKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        var batch = CommandBatch.Rent();
        batch.Add(kind, key, value, flags);
        Answer(batch, Shape.Single);
    }

    public void SingleWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        var batch = CommandBatch.Rent();
        batch.AddWithNumber(kind, key, number, value, flags);
        Answer(batch, Shape.Single);
    }

    public void SetIfAbsent(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, key, value, CommandFlags.IfAbsent);
        Answer(batch, Shape.Sum);
    }

    public void PerKey(CommandKind kind, CommandArguments arguments)
    {
        var batch = CommandBatch.Rent();
        for (int i = 1; i < arguments.Count; i++) batch.Add(kind, arguments[i], flags: kind == CommandKind.Get ? CommandFlags.AnyType : 0);
        Answer(batch, kind == CommandKind.Get ? Shape.Array : Shape.Sum);
    }

    public void SetMany(CommandArguments arguments)
    {
        var batch = CommandBatch.Rent();
        batch.AddSetMany();
        for (int i = 1; i < arguments.Count; i += 2) batch.AddPair(arguments[i], arguments[i + 1]);
        Answer(batch, Shape.Single);
    }

    private enum Shape
    {
        Single,
        Array,

        /// <summary>Of integers, and of 1 for each ok.</summary>
        Sum,
    }

    private void Answer(CommandBatch batch, Shape shape)
    {
        try
        {
            var output = new RespOutput(_reply, _protocol);
            if (shape == Shape.Array) output.ArrayHeader(batch.Count);
            long sum = 0;
            for (int i = 0; i < batch.Count; i++)
            {
                evaluator.EvaluateNested(batch, i);
                Keyspace.Spend(10 + batch.ReplyBytes(i).Length / 1024);
                if (shape == Shape.Sum) sum += batch.ReplyTo(i).Kind == ReplyKind.Ok ? 1 : batch.ReplyTo(i).Integer;
                else batch.WriteReply(i, ref output);
            }

            if (shape == Shape.Sum) output.Integer(sum);
            output.Flush();
        }
        finally
        {
            batch.Release();
        }
    }
}
