using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.PubSub;

namespace Cluster.Shards.Execution;

/// <summary>Runs the commands that a script calls, within its staged evaluation.</summary>
internal sealed class NestedCommands(StagedKeys staged) : IShardCommands
{
    /// <summary>ACL LOG shows no more of one evaluation's denials, or of a denied name's bytes.</summary>
    private const int LoggedMax = 1024;

    private readonly List<int> _keys = [];
    private readonly List<(DenialReason Reason, byte[] User, byte[] Denied)> _denials = [];
    private Permissions? _caller;
    private byte[] _encodedCaller = [];
    private ReviewedCommand _reviewed;
    private Admission.KeyUse? _used;

    /// <summary>The script's client has a cache, so it must learn which keys are read.</summary>
    public bool ReportsReads { get; set; }

    public MoveGate? Move { get; set; }

    /// <summary>Null in the first shard.</summary>
    public CodeReader? Code { get; set; }

    /// <summary>The command was interrupted, because its script or function has not come from the first shard yet.</summary>
    public bool AwaitsCode { get; set; }

    /// <summary>The running command needs those keys, which it may not have declared.</summary>
    public void Review(KeyRange keys, ReadOnlySpan<byte> key, bool needsAll = true)
    {
        if (Move is null) return;
        if (needsAll) Move.Combinations.Note(_reviewed.Batch, _reviewed.Index, ref _used, keys);
        Move.Review(ref _reviewed, keys, key, needsAll, staged.IsReadOnly);
    }

    /// <summary>A client's command begins. Those in a transaction or script run in its shard, whatever their own keys are.</summary>
    public void Begin(CommandBatch batch, int index) => (_reviewed, _used) = (new ReviewedCommand(batch, index), null);

    /// <summary>Empty permissions allow everything. Those of the last call are kept, so that a busy user's are decoded once.</summary>
    public void RunFor(CommandBatch batch, int index)
    {
        var permissions = batch.Arguments.CallerOf(index);
        if (permissions.SequenceEqual(_encodedCaller)) return;
        _caller = permissions.IsEmpty ? null : Permissions.Decode(permissions);
        _encodedCaller = permissions.ToArray();
    }

    public bool Allows(CommandInfo command, CommandArguments arguments) =>
        _caller?.Check(command, arguments, _keys, staged.Database, staged.DatabaseCount) is null;

    public void Run(DataCommand command, CommandArguments arguments, int protocol, ReplyBuffer reply)
    {
        staged.Keyspace.Spend(4);
        if (RefusalOf(command, arguments) is { } error)
        {
            var output = new RespOutput(reply, protocol);
            output.Error(error);
            output.Flush();
            return;
        }

        if (ReportsReads && command.HasAny(CommandTraits.ReadOnly))
            foreach (int key in _keys) staged.Events.NoteRead(arguments[key]);
        staged.Events.NoteCall(staged.Database, arguments);
        staged.Events.BeginCommand();
        staged.Accesses.BeginCommand(command.Access);
        if (command.IsWrite) staged.Keyspace.RefusesData = false;
        int selected = staged.Database;
        CommandCall.Run(command, arguments, staged.Keyspace, protocol, reply);
        if (staged.Database != selected) Review(KeyRange.OfDatabase(staged.Database), key: default, needsAll: false);
    }

    public void Publish(ref CommandCall call)
    {
        call.Keys.Spend(10 + call[2].Length / 1024);
        var kind = call.Is(0, "PUBLISH"u8) ? TopicKind.Channel : TopicKind.ShardChannel;
        if (call[1].Length > Broker.ChannelBytesMax) call.Fail($"ERR a channel name has at most {Broker.ChannelBytesMax} bytes");
        else call.Reply.Integer(staged.Events.Publish(kind, call[1], call[2]));
    }

    /// <summary>The answer may visit every client or channel, so it counts as much work.</summary>
    public void AskNode(ref CommandCall call)
    {
        call.Keys.Spend(4 * Keyspace.StepsPerCheckpoint);
        staged.CheckClock();
        if (staged.Events.Broker?.ScriptAsks is { } answer) answer(ref call);
        else call.Fail("LOADING the node that runs the script does not serve clients yet"u8);
    }

    /// <summary>For a run that has come to its end, also by a limit or a kill. An interrupted one would report them twice.</summary>
    public void ReportDenials(CommandBatch batch)
    {
        foreach (var (reason, user, denied) in _denials) staged.Events.Broker?.Deny(batch.Client, reason, user, denied);
    }

    public void ForgetDenials() => _denials.Clear();

    bool IShardCommands.TryReadCode(ReadOnlySpan<byte> key, bool isImmutable, out byte[]? value)
    {
        value = null;
        if (Code is null) return false;
        AwaitsCode = !Code.TryRead(key, _reviewed.Batch, isImmutable, out value);
        return AwaitsCode ? throw new CommandInterruptedException() : true;
    }

    /// <summary>If it returns null, it leaves the command's keys in the list.</summary>
    private string? RefusalOf(DataCommand command, CommandArguments arguments)
    {
        if (_caller?.Check(command, arguments, _keys, staged.Database, staged.DatabaseCount) is { } denial)
        {
            string reason = denial.Describe(_caller.User, arguments, namesObject: false);
            if (denial.Reason == DenialReason.SortPattern) return "ERR " + reason;
            var denied = denial.Argument == 0 ? denial.Command.NameBytes : arguments[denial.Argument];
            if (_denials.Count < LoggedMax)
                _denials.Add((denial.Reason, Encoding.Latin1.GetBytes(_caller.User), [.. denied[..Math.Min(denied.Length, LoggedMax)]]));
            return "ERR ACL failure in script: " + reason;
        }

        foreach (int key in command.Keys.Find(arguments, _keys))
        {
            if (staged.Owns(arguments[key])) continue;
            throw CommandLimitException.AnotherShard(
                "ERR Script attempted to access a non local key in a cluster node: declare it, and give all keys one {tag}"
                + ", or see cluster reshard --standalone");
        }

        return command.AddsData && staged.Keyspace.RefusesData ? MemoryRules.Full : null;
    }
}
