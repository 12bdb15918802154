using System.Collections.Immutable;
using System.Text;
using Cluster.Shards.Batches.Sessions;
using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Applies the commands of <see cref="DatabaseClients"/> to a model, in the order of their committed records. A command is applied at
/// most once, the stored keys equal the model after each record, and a reply fits the model at some record between call and return.
/// </summary>
internal sealed class DatabaseChecker(SimulatedWorld world)
{
    private static readonly State Empty = new([.. new DatabaseContent[DatabaseTable.Usual]], [], []);

    private readonly List<(ConnectionSession Session, DatabaseCommand[] Commands)> _sent = [];
    private readonly Dictionary<DatabaseCommand, ShardGroup> _rejected = [];
    private readonly Dictionary<SeenRecord, State> _states = [];

    private sealed record State(
        ImmutableArray<DatabaseContent> Model, ImmutableHashSet<(int Space, char Name)> Stored, ImmutableDictionary<long, long> Results);

    public void Sent(ConnectionSession session, DatabaseCommand[] commands) => _sent.Add((session, commands));

    public void Committed(ShardGroup shard, SeenRecord record)
    {
        var state = _states[record] = StateAt(record.Previous);
        if (record.Numbered.Count + record.Entries.Count == 0)
            return;
        foreach (var key in record.Numbered)
        {
            if (key.Database != (byte)record.Spaces.IndexOf(key.Space))
                world.Fail($"record {record.Lsn} says that space {key.Space} is database {key.Database}");
            var stored = state.Stored.Remove((key.Space, key.Name));
            state = state with { Stored = key.Change.Value is null ? stored : stored.Add((key.Space, key.Name)) };
            world.Coverage.AbandonedKeysSwept += key.Database == DatabaseTable.None ? 1 : 0;
        }

        if (record.Stamp is not null)
            state = Apply(shard, record, state);
        if (record is { IsEviction: true, Numbered: [var evicted] } && state.Model[evicted.Database] is var (text, list))
            state = state with { Model = state.Model.SetItem(evicted.Database, evicted.Name == 't' ? new(0, list) : new(text, 0)) };
        _states[record] = state;
        for (int database = 1; database < DatabaseTable.Usual; database++)
        {
            var (space, expected) = (record.Spaces[database], state.Model[database]);
            if (record.Spaces.IndexOf(space) != database)
                world.Fail($"after record {record.Lsn}, space {space} serves two databases");
            if (state.Stored.Contains((space, 't')) != (expected.Text != 0) || state.Stored.Contains((space, 'l')) != (expected.List != 0))
                world.Fail($"after record {record.Lsn}, space {space} does not have the keys of database {database}: {expected}");
        }
    }

    /// <param name="since">What was committed at the call.</param>
    public void Answered(DatabaseCommand command, CommandBatch replies, int index, Lsn since)
    {
        var (last, kind) = (world.Shards[0].Checker.Committed.Last, replies.ReplyTo(index).Kind);
        bool isApplied = StateAt(last).Results.TryGetValue(command.Id, out long expected);
        if (kind == ReplyKind.Error || (kind == ReplyKind.Nil && command.Watch is not null))
        {
            string error = Encoding.UTF8.GetString(replies.ReplyBytes(index));
            if (error.StartsWith("UNKNOWN", StringComparison.Ordinal))
                return;
            if (isApplied || (error.Split(' ') is ["ERR" or "WRONGTYPE" or "CROSSSLOT", ..] && !error.Contains("was stopped")))
                world.Fail($"{command} is {(isApplied ? "applied" : "valid")}, but is rejected: {error}");
            _rejected[command] = world.Shards[0];
            return;
        }

        long result = DatabaseCommand.ResultOf(replies, index);
        if (!(isApplied ? result == expected : FitsWithoutChange()))
            world.Fail($"{command} returns {result}, which fits no state from record {since} to {last.Lsn}");
        world.Coverage.DatabaseReplies++;

        bool FitsWithoutChange()
        {
            for (var record = last; ; record = record.Previous)
            {
                var model = StateAt(record).Model;
                if (command.Apply(model) == (model, result))
                    return true;
                if (record.Lsn <= since)
                    return false;
            }
        }
    }

    private State StateAt(SeenRecord record) => _states.GetValueOrDefault(record, Empty);

    private State Apply(ShardGroup shard, SeenRecord record, State state)
    {
        var opening = record.SessionOpening.IsNone ? record : shard.Checker.Committed[record.SessionOpening];
        // The commands of one session differ in their databases.
        var command = _sent.FindLast(sent => sent.Session.Is(0, opening.Stamp!.Value.Id)).Commands?.FirstOrDefault(one =>
            record.Numbered.Exists(key => key.Database == one.Database) || record.Entries.Exists(entry => entry.Database == one.Database));
        if (command is null)
            world.Fail($"record {record.Lsn} changes a database that its client has not named");
        if (state.Results.ContainsKey(command.Id) || _rejected.GetValueOrDefault(command) == shard)
            world.Fail($"record {record.Lsn} applies {command}, which was applied or rejected before");
        for (var later = record.Previous; later.Lsn.Value > command.Watch?.Lsn; later = later.Previous)
        {
            if (StateAt(later).Model[command.Database].Text != StateAt(later.Previous).Model[command.Database].Text)
                world.Fail($"record {record.Lsn} applies {command} although record {later.Lsn} changed its key");
        }

        world.Coverage.DatabasesFlushed += command.Action == DatabaseAction.Flush ? 1 : 0;
        world.Coverage.DatabasesSwapped += command.Action == DatabaseAction.Swap ? 1 : 0;
        var (after, result) = command.Apply(state.Model);
        return state with { Model = after, Results = state.Results.Add(command.Id, result) };
    }
}
