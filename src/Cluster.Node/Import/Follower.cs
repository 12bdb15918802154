namespace Cluster.Node.Import;

/// <summary>Copies one master if need be, and then runs its commands, on a thread of its own. It ends with its connection.</summary>
internal sealed class Follower(ReplicaConnection connection, SourceNode master, Lane lane, Inventory found, ImportOptions options)
{
    /// <summary>After a break the source must still have the commands of this much time before it.</summary>
    private const int SaveMillis = 200;

    private long _committed = -1, _endAt = long.MaxValue;

    public Task Running { get; private set; } = Task.CompletedTask;

    public string Address => master.Address;

    /// <summary>The offset that all shards have committed; null during the copy.</summary>
    public long? Committed => Volatile.Read(ref _committed) is >= 0 and var offset ? offset : null;

    public long ReceivedBytes => connection.Input.Offset;

    /// <param name="copy">The present copy. It is made if the lane has no positions.</param>
    public void Start(Guid copy) => Running = Task.Factory.StartNew(() => Run(copy), TaskCreationOptions.LongRunning);

    /// <summary>It ends after the first whole command or transaction that reaches the offset. Only the first call counts.</summary>
    public void EndAt(long offset) => Interlocked.CompareExchange(ref _endAt, offset, long.MaxValue);

    public void Acknowledge() => connection.Acknowledge(Committed);

    private void Run(Guid copy)
    {
        var at = lane.Shards.MinBy(shard => shard.Note.Offset)!.Note;
        found.Modules.AreUnknown = at.Copy == copy && options.IsPartial;
        at = at.Copy != copy
            ? connection.Copy(new KeyLoader(lane, StepOptions.HoldsExpiry), found) with { Copy = copy, LeftOut = found.LeftOut.ToNote() }
            : at with { History = connection.TryContinue(at) ?? throw new StaleCopyException($"the backlog of {Address} has run out") };
        found.LeftOut.AddFrom(at.LeftOut);
        var input = connection.Input;
        var commands = new CommandReader(input, found, options.Map, options.Shards, master.SlotSet())
        {
            Selected = at.Selected, LacksJson = options.LacksJson, Json = master.Json,
        };
        var replay = new CommandReplay(lane, options with { Json = master.Json }, master.SlotSet());
        long origin = at.Offset - input.Offset, savedAt = 0, heardAt = Environment.TickCount64;
        // Before the furthest shard's position, the shards together show no state that the source ever had.
        long furthest = lane.Shards.Max(shard => shard.Note.Offset);
        while (at.Offset < Math.Max(furthest, Volatile.Read(ref _endAt)) || commands.IsInTransaction)
        {
            if (Environment.TickCount64 - savedAt >= SaveMillis)
            {
                Save(at);
                savedAt = Environment.TickCount64;
            }

            if (input.Arrives(SaveMillis / 4))
            {
                var command = commands.Next();
                at = at with { Offset = origin + input.Offset, Selected = commands.Selected, LeftOut = found.LeftOut.ToNote() };
                if (found.Objection is { } objection) lane.Claim.Object(objection);
                replay.Run(command, commands.Arguments, at);
                heardAt = Environment.TickCount64;
            }
            else if (Environment.TickCount64 - heardAt > RespChannel.PatienceMillis) throw new IOException($"{Address} is silent");
        }

        Save(at);
    }

    private void Save(SourcePosition at)
    {
        lane.Save(at);
        Volatile.Write(ref _committed, at.Offset);
        Acknowledge();
    }
}
