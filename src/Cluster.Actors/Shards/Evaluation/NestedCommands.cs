using Cluster.Actors.PubSub;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>Runs the commands that a script calls, within its staged evaluation.</summary>
internal sealed class NestedCommands(StagedKeys staged) : IShardCommands
{
    private readonly List<int> _keys = [];
    private Permissions? _caller;
    private byte[] _encodedCaller = [];
    private ReviewedCommand _reviewed;

    /// <summary>The script's client has a cache, so it must learn which keys are read.</summary>
    public bool ReportsReads { get; set; }

    public MoveGate? Move { get; set; }

    public bool IsReviewed => Move is { Phase: MovePhase.Moving };

    /// <summary>The running command needs those keys, which it may not have declared.</summary>
    public void Review(KeyRange keys) => Move?.Review(ref _reviewed, keys);

    /// <summary>A client's command begins. Those in a transaction or script run in its shard, whatever their own keys are.</summary>
    public void Begin(CommandBatch batch, int index) => _reviewed = new ReviewedCommand(batch, index);

    /// <summary>Empty permissions allow everything. Those of the last call are kept, so that a busy user's are decoded once.</summary>
    public void RunFor(CommandBatch batch, int index)
    {
        var permissions = batch.CallerOf(index);
        if (permissions.SequenceEqual(_encodedCaller)) return;
        _caller = permissions.IsEmpty ? null : Permissions.Decode(permissions);
        _encodedCaller = permissions.ToArray();
    }

    public bool Allows(CommandInfo command, CommandArguments arguments) =>
        _caller?.Check(command, arguments, _keys, staged.Database) is null;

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
        CommandCall.Run(command, arguments, staged.Keyspace, protocol, reply);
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

    /// <summary>If it returns null, it leaves the command's keys in the list.</summary>
    private string? RefusalOf(DataCommand command, CommandArguments arguments)
    {
        if (_caller?.Check(command, arguments, _keys, staged.Database) is { } denial)
        {
            string reason = denial.Describe(_caller.User, arguments, namesObject: false);
            if (denial.Reason == DenialReason.SortPattern) return "ERR " + reason;
            var denied = denial.Argument == 0 ? denial.Command.NameBytes : arguments[denial.Argument];
            staged.Events.NoteDenial(denial.Reason, _caller.User, denied);
            return "ERR ACL failure in script: " + reason;
        }

        foreach (int key in command.Keys.Find(arguments, _keys))
        {
            if (staged.Owns(arguments[key])) continue;
            throw CommandLimitException.AnotherShard(
                "ERR Script attempted to access a non local key in a cluster node: declare it, and give all keys one {tag}");
        }

        return command.AddsData && staged.Keyspace.RefusesData ? MemoryRules.Full : null;
    }
}
