using System.Buffers.Binary;
using Cluster.Commands.Keys;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// Runs the commands that a sealed shard has not applied in the shards that have its keys now, and completes their batch with those
/// replies (docs/design/moves.md#rerouting). Its owner has no other batch in flight. Only commands that certainly had no effect come here,
/// so they get new stamps.
/// </summary>
/// <param name="flushed">The batch begins with a flush that all these shards have deferred. It is run once for them all.</param>
internal sealed class Rerouting(ShardRouter router, CommandBatch batch, int[]? flushed = null)
{
    /// <summary>The parts have no allowance, so only this bounds the memory of their replies.</summary>
    private const int ReadsPerStep = 4;

    private readonly ShardMap _map = router.Map;
    private readonly int _from = batch.Shard;

    public static ReadOnlySpan<byte> Parted => "CROSSSLOT Keys in request don't belong to the same shard any more: the shard was split"u8;

    /// <summary>It never blocks. Its steps run in the turns of the shards that reply.</summary>
    public void Begin(int first) => _ = RunAsync(first);

    private async Task RunAsync(int at)
    {
        try
        {
            for (int i = at; i < batch.Count; i++) batch.Replies[i] = default;
            if (_map.Is(_from, ShardLife.Serving)) batch.RefuseUnanswered(at, "TRYAGAIN this node does not know the new shards yet"u8);
            else if (batch.Attempt.IsExplicit) await RunNamedAsync(at).ConfigureAwait(false);
            else await RunStepsAsync(at).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            router.Faulted?.Invoke(e);
            batch.Attempt.MayBeAppended = true;
            batch.RefuseUnanswered("TRYAGAIN the command could not be passed on to the new shards"u8);
        }

        batch.Owner!.Completed(batch);
    }

    private async Task RunStepsAsync(int at)
    {
        while (at < batch.Count)
        {
            int end = at;
            for (int reads = 0; end < batch.Count && !IsAlone(end); end++)
                if (batch.Allowance.IsPresent && !batch[end].IsWrite && !batch[end].IsJoined && ++reads > ReadsPerStep) break;
            if (end > at) await RunByKeyAsync(at, end).ConfigureAwait(false);
            else if (batch[at].Kind == CommandKind.Transaction) await CountAsync(end++).ConfigureAwait(false);
            else if (batch[at].Kind == CommandKind.Scan) EndScan(end++);
            else await RunEverywhereAsync(end++).ConfigureAwait(false);
            at = end;
            // The connection writes these replies before it asks for more. It may also have to repeat a count first.
            if (at == batch.Count || !batch.Allowance.IsPresent) continue;
            batch.Deferral.Begin(at);
            return;
        }
    }

    private bool IsAlone(int index) => batch[index].Kind switch
    {
        CommandKind.Count or CommandKind.FlushAll or CommandKind.Scan => true,
        CommandKind.Call => batch.Arguments.CallArguments(index).Is(0, "SCRIPT"u8) || IsRandomKey(index),
        CommandKind.Transaction => CommandHome.Of(batch, index, _map, _from) == CommandHome.Several && CommandHome.IsCount(batch, index),
        _ => false,
    };

    private bool IsRandomKey(int index) =>
        batch[index].Kind == CommandKind.Call && batch.Arguments.CallArguments(index).Is(0, "RANDOMKEY"u8);

    /// <summary>One batch for each shard. Shards have no order among each other.</summary>
    private async Task RunByKeyAsync(int at, int end)
    {
        var parts = new Dictionary<int, (CommandBatch Batch, List<int> Places)>();
        for (int i = at, joinedFrom = at; i < end; i++)
        {
            if (!batch[i].IsJoined) joinedFrom = i;
            int home = CommandHome.Of(batch, i, _map, _from);
            if (home == CommandHome.Several)
            {
                batch.Replies.SetError(i, Parted);
                continue;
            }

            if (!parts.TryGetValue(home, out var part)) parts[home] = part = (NewBatch(), []);
            part.Batch.Arguments.AddCopy(batch, i);
            if (batch[i].IsJoined && !(part.Places is [.., var before] && before >= joinedFrom))
                part.Batch.Arguments[part.Places.Count].Flags &= ~CommandFlags.Joined;
            part.Places.Add(i);
        }

        await Task.WhenAll(parts.Select(part => SendAsync(part.Key, part.Value.Batch))).ConfigureAwait(false);
        foreach (var (part, places) in parts.Values)
        {
            for (int i = 0; i < places.Count; i++) batch.Replies.CopyReply(places[i], part, i);
            part.Release();
        }
    }

    /// <summary>
    /// Each shard on the way must look for its record, so it goes to the next generation only. That refuses a session from before the move,
    /// and the parent has just shown that the refusal is definite.
    /// </summary>
    private async Task RunNamedAsync(int at)
    {
        int home = CommandHome.Of(batch, at, _map, _from);
        for (int i = at; i < batch.Count; i++) home = CommandHome.Of(batch, i, _map, _from) == home ? home : CommandHome.Several;
        int child = home >= 0 ? ChildOnTheWayTo(home) : -1;
        if (at > 0 || child < 0)
        {
            for (int i = at; i < batch.Count; i++) batch.Replies.SetError(i, at > 0 ? ShardErrors.SessionMoved : Parted);
            return;
        }

        var part = NewBatch();
        for (int i = 0; i < batch.Count; i++) part.Arguments.AddCopy(batch, i);
        part.Session = null;
        part.Attempt.NameWrite(new NamedWrite(batch.Stamp.Id, batch.Stamp.Sequence));
        await SendAsync(child, part).ConfigureAwait(false);
        for (int i = 0; i < batch.Count; i++)
        {
            if (part.ReplyTo(i).Kind == ReplyKind.Error && PeerErrors.CodeOf(part.ReplyBytes(i)) == PeerError.SessionOfParent)
                batch.Replies.SetError(i, ShardErrors.SessionMoved);
            else batch.Replies.CopyReply(i, part, i);
        }

        part.Release();
    }

    /// <summary>After a split and a join, all children lead there. Only the one with the write's key can have applied it.</summary>
    private int ChildOnTheWayTo(int home)
    {
        var keys = Enumerable.Range(0, batch.Count).SelectMany(index => CommandHome.KeysOf(batch, index));
        var key = keys.FirstOrDefault(one => Owns(_from, one));
        return _map.ChildrenOf(_from).FirstOrDefault(one => key is null ? _map[one].Keys.Overlaps(_map[home].Keys) : Owns(one, key), -1);

        bool Owns(int shard, SampleKey one) => _map[shard].Keys.Owns(one.Database, one.Name);
    }

    /// <summary>A page without keys. The client's next call finds that its shard serves no more, and goes on with the later ones.</summary>
    private void EndScan(int index) =>
        BinaryPrimitives.WriteInt64LittleEndian(batch.Replies.SetBulk(index, sizeof(long)), ScanCursor.PositionStep);

    /// <summary>Counts are added. Of other replies it takes one that is not nil.</summary>
    private async Task RunEverywhereAsync(int index)
    {
        var (command, parents) = (batch[index], (flushed ?? [_from]).Select(parent => _map[parent].Keys).ToArray());
        bool isOneDatabase = command.Kind == CommandKind.Count || IsRandomKey(index)
            || (command.Kind == CommandKind.FlushAll && command.Flags != CommandFlags.None);
        int[] databases = isOneDatabase ? [command.Database] : [.. Enumerable.Range(0, Databases.Usual)];
        int[] shards = [.. _map.Serving.Where(shard => databases.Any(database => InheritedSlots(shard, database) > 0))];
        // Another parent may have applied its part of the flush, and later writes of the same connection.
        if (command.Kind == CommandKind.FlushAll && !shards.All(shard =>
            databases.All(database => InheritedSlots(shard, database) == KeyRange.All.CommonSlots(_map[shard].Keys, database))))
        {
            batch.Replies.SetError(index, "TRYAGAIN the shard has just been joined with another"u8);
            return;
        }

        var parts = shards.ToDictionary(static shard => shard, _ => NewBatch());
        foreach (var part in parts.Values) part.Arguments.AddCopy(batch, index);
        await Task.WhenAll(parts.Select(part => SendAsync(part.Key, part.Value))).ConfigureAwait(false);
        if (!TryFail(index, parts.Values))
        {
            if (command.Kind == CommandKind.Count)
                batch.Replies.SetInteger(index, parts.Values.Sum(static part => part.ReplyTo(0).Integer));
            else batch.Replies.CopyReply(
                index, parts.Values.MinBy(static part => part.ReplyBytes(0) is [(byte)'_', ..] or [_, (byte)'-', ..])!, 0);
        }

        foreach (var part in parts.Values) part.Release();

        int InheritedSlots(int shard, int database) => parents.Sum(parent => parent.CommonSlots(_map[shard].Keys, database));
    }

    /// <summary>Splits the transaction of a DEL or EXISTS again.</summary>
    private async Task CountAsync(int index)
    {
        var commands = CommandHome.CommandsOf(batch, index);
        var groups = Enumerable.Range(1, commands.Count - 1).GroupBy(i => CommandHome.Of(commands, i, _map, _from))
            .Select(group => (Shard: group.Key, Places: group.Prepend(0).ToArray(), Keys: CommandBatch.Rent(), Part: NewBatch())).ToArray();
        foreach (var (_, places, keys, part) in groups)
        {
            foreach (int place in places) keys.Arguments.AddCopy(commands, place);
            part.Arguments.BeginTransaction(watches: 0, batch[index].IsWrite);
            part.Arguments.EndTransaction(keys);
        }

        await Task.WhenAll(groups.Select(group => SendAsync(group.Shard, group.Part))).ConfigureAwait(false);
        bool hasFailed = TryFail(index, [.. groups.Select(static group => group.Part)]);
        foreach (var (_, places, keys, part) in groups)
        {
            if (!hasFailed) keys.Codec.ReadReplies(part.ReplyBytes(0));
            for (int i = 0; !hasFailed && i < places.Length; i++) commands.Replies.CopyReply(places[i], keys, i);
            keys.Release();
            part.Release();
        }

        if (!hasFailed) commands.Codec.WriteReplies(batch.Replies.SetArray(index, commands.Codec.RepliesBytes));
        commands.Release();
    }

    /// <summary>A write that some shards have applied and others refused has an unknown outcome (C1).</summary>
    private bool TryFail(int index, IReadOnlyCollection<CommandBatch> parts)
    {
        if (parts.FirstOrDefault(static part => part.ReplyTo(0).Kind == ReplyKind.Error) is not { } failed) return false;
        if (batch[index].IsWrite
            && parts.Any(static part =>
                part.ReplyTo(0).Kind != ReplyKind.Error || RedisError.CodeOf(part.ReplyBytes(0)) == RedisCode.Unknown))
            batch.Replies.SetUnknown(index, failed.Shard, 0, 0);
        else batch.Replies.CopyReply(index, failed, 0);
        return true;
    }

    private CommandBatch NewBatch()
    {
        var part = CommandBatch.Rent();
        (part.ReadOnly, part.NoTouch, part.MaxStalenessMicros) = (batch.ReadOnly, batch.NoTouch, batch.MaxStalenessMicros);
        part.Client = batch.Client;
        part.Session = batch.Session;
        return part;
    }

    /// <summary>The connection does not know the term of this write, so WAIT could not tell if a failover had lost it.</summary>
    private Task SendAsync(int shard, CommandBatch part)
    {
        var done = new Completion();
        (part.Owner, part.Policy) = (done, batch.Policy.OrQuorum(router.VotersOf(shard)));
        if (!router.QueueOf(shard).Submit(part)) part.Reject(ShardQueue.FullError);
        return done.Task;
    }

    private sealed class Completion : TaskCompletionSource, IBatchOwner
    {
        public void Completed(CommandBatch batch) => SetResult();
    }
}
