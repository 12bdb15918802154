using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>Clients of databases 1 to 3. Flushes and swaps join all their keys into one history, which the log puts in order.</summary>
internal sealed class DatabaseClients(SimulatedWorld world, SimulationRandom random)
{
    private const int Databases = 3;

    private readonly long _until = world.Moves is null ? long.MaxValue : random.Between(0, world.Options.FaultMicros / 2);
    private long _lastId;

    /// <summary>The model follows shard 0. After its seal only the check of the copy covers these databases.</summary>
    private bool HasMoved => world.Moves?.Checker.IsSealed(0) == true;

    public void Start() => world.Loop.After(world.Clients.RestMicros + random.Around(random.Chance(0.5) ? 5_000 : 200_000), () =>
    {
        // A flush or swap makes a copy begin again, so under these clients no move would end.
        if (world.Clients.IsCalm || world.Loop.Now > _until)
            return;
        Start();
        int database = 1 + random.Below(Databases), other = 1 + (database + random.Below(Databases - 1)) % Databases;
        var action = (DatabaseAction)random.Below(1 + (int)(random.Chance(0.3) ? DatabaseAction.Push : DatabaseAction.Count));
        var command = new DatabaseCommand(++_lastId, action, database, other);
        if (action == DatabaseAction.Set && random.Chance(0.5))
            Watch(command);
        else if (action <= DatabaseAction.Flush && random.Chance(0.3))
            Send(command, new DatabaseCommand(++_lastId, action, other, database));
        else
            Send(command);
    });

    private void Watch(DatabaseCommand command)
    {
        if (world.Clients.Connect() is not { } connection)
            return;
        var batch = CommandBatch.Rent();
        batch.Database = command.Database;
        batch.Add(CommandKind.Watch, DatabaseCommand.TextKey);
        new ClientBatch(world, connection, shard: 0, batch, replies =>
        {
            if (replies?.ReplyTo(0).Kind != ReplyKind.Bulk)
                return;
            var guarded = command with { Watch = WatchToken.Read(replies.ReplyBytes(0)) };
            world.Loop.After(random.Around(400_000), () => Send(guarded));
        }).Send();
    }

    private void Send(params DatabaseCommand[] commands)
    {
        if (world.Clients.IsCalm || HasMoved || world.Clients.Connect() is not { } connection)
            return;
        var (batch, shard) = (CommandBatch.Rent(), world.Shards[0]);
        foreach (var command in commands)
            command.AddTo(batch);
        (batch.Session, batch.Policy, batch.ReadOnly) = (connection.Session, WritePolicy.Quorum, !batch.HasWrite && random.Chance(0.2));
        var since = batch.ReadOnly ? default : shard.Checker.Committed.Last.Lsn;
        var (sentAt, hasWrite) = (world.Loop.Now, batch.HasWrite);
        world.Databases.Sent(connection.Session, commands);
        world.Trace(connection.Process.Node, $"client sends {string.Join<DatabaseCommand>("; ", commands)}");
        new ClientBatch(world, connection, shard: 0, batch, replies =>
        {
            // G16: a lease that has outlasted a frozen clock may have served an earlier state.
            if (!hasWrite && world.Clients.MayHaveReadStaleSince(sentAt))
                since = default;

            // An unsafe recovery may lose what was committed.
            for (int i = 0; i < commands.Length && replies is not null && shard == world.Shards[0] && !HasMoved; i++)
                world.Databases.Answered(commands[i], replies, i, since);
        }).Send();
    }
}
