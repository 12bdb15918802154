using System.Buffers.Binary;
using Cluster.Commands.Execution;
using Cluster.Commands.Journals;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Waiting;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Shards.Execution.Blocking;

// What a try does to the lines. A try is alone in its batch. It is evaluated and registered in one turn (C22).
internal sealed partial class WaitLines : IWaitOrder
{
    /// <summary>Registering them must not stall the actor.</summary>
    private const int KeysPerWaiterMax = 10_000;

    /// <summary>Places in all lines of a shard.</summary>
    private const int PlacesMax = 1 << 20;

    /// <summary>The keys whose elements the current try has left to earlier waiters.</summary>
    private readonly HashSet<KeyHash> _yielded = [];

    private readonly ByteBuffer _head = new();
    private TryHeader _trying;
    private int _database;
    private long _lastTicket;

    private static ReadOnlySpan<byte> TooManyWaiters => "ERR too many clients wait for keys of this shard"u8;

    public void BeginTry(CommandBatch batch)
    {
        ApplyChanges();
        _yielded.Clear();
        (_trying, _database) = (TryHeader.Of(batch), batch[0].Database);
        // The reply with its ticket may have been lost.
        if (_trying.Ticket == 0 && _nodes.GetValueOrDefault(OriginOf(batch))?.Waiters.GetValueOrDefault(_trying.Id) is { } waiter)
            _trying = _trying with { Ticket = waiter.Ticket };
    }

    public bool MayTake(ReadOnlySpan<byte> key, KeyType type, ReadOnlySpan<byte> group, long spare)
    {
        bool gathers = IsGathering();
        if (!gathers && _keys.Count == 0) return true;
        var hash = IdOf(key);
        var name = type == KeyType.Stream
            ? new LineName(WaitKind.Group, type, context.Store.HashOf(group))
            : new LineName(WaitKind.Pop, type, default);
        var line = _keys.GetValueOrDefault(hash)?.GetValueOrDefault(name);
        // A newcomer may pass if it deprives nobody. Otherwise a line that has once formed would never dissolve under load.
        if (!gathers && (line is null || (_trying.Ticket == 0 ? spare >= line.Demand : line.Waiters.Min!.Ticket >= _trying.Ticket)))
            return true;
        _yielded.Add(hash);
        return false;
    }

    public bool IsClaimed(ReadOnlySpan<byte> key, KeyType type, long elements) =>
        _trying.Ticket == 0
        && _keys.GetValueOrDefault(IdOf(key))?.GetValueOrDefault(new(WaitKind.Pop, type, default))?.Demand >= elements;

    /// <summary>Registers the waiter and completes its reply, or removes it. Returns false if the reply tells nothing about keys.</summary>
    /// <param name="terms">Those of a try that has taken nothing.</param>
    public bool EndTry(CommandBatch batch, WaitTerms? terms)
    {
        var id = OriginOf(batch);
        var waiter = _nodes.GetValueOrDefault(id)?.Waiters.GetValueOrDefault(_trying.Id);
        if (!WaitReply.TryRead(batch, out var reply))
        {
            if (waiter is null) return true;
            foreach (var line in waiter.Lines) line.Served += line.MayServe ? 1 : 0;
            Remove(waiter);
            return true;
        }

        // XREADGROUP writes even if it finds nothing. The consumers of two groups would wake each other for ever.
        foreach (var key in _changed)
            if (context.Store.Databases.Find(key).Found) _changed.Remove(key);
        waiter ??= TryRegister(batch, NodeOf(id), reply, (int)Math.Min(terms?.Count ?? 1, int.MaxValue), terms?.Claim);
        if (waiter is null) return true;
        EndWakeUp(waiter);
        waiter.ClearPreference();
        foreach (var line in waiter.Lines)
        {
            line.HasWokenAll = false;
            if (line.Name.MinIdle is not null)
            {
                // No try leaves idle entries to others, so this one has found none.
                Exhaust(line);
                SetTimer(line, terms?.Claim?.IdleIn ?? 0);
                continue;
            }

            // A pop may not have looked at the keys after the one that it has left to others.
            if (waiter.Preferred is null && !_yielded.Contains(line.Key))
            {
                Exhaust(line);
                continue;
            }

            if (waiter.Preferred is not null) (waiter.Later ??= []).Add(line);
            else if (reply.Kind == WaitKind.Pop) waiter.Preferred = line;
            (line.MayServe, line.Served) = (true, 0);
            _toReview.Add(line);
        }

        reply = reply with { Ticket = waiter.Ticket, Epoch = waiter.Node.Epoch, IsInconclusive = _yielded.Count > 0 };
        reply.WriteTo(batch.Replies.EditReply(0));
        return _yielded.Count == 0;
    }

    /// <summary>Answers <see cref="CommandKind.CheckWaiters"/> or <see cref="CommandKind.CountReplicas"/>.</summary>
    public ReplyDependency Answer(CommandBatch batch)
    {
        var node = NodeOf(OriginOf(batch));
        if (batch[0].Kind == CommandKind.CountReplicas) return CountReplicas(batch, node);
        batch.Replies.SetInteger(0, node.Epoch);
        return ReplyDependency.Look(Lsn.None);
    }

    private KeyHash IdOf(ReadOnlySpan<byte> key) => context.Store.Databases.IdOf(_database, key);

    private Guid OriginOf(CommandBatch batch) => (batch.Owner as ForwardOrigin)?.From ?? context.Self;

    private void SetTimer(WaitLine line, long millis)
    {
        if (millis == long.MaxValue) _timers.Cancel(line);
        else _timers.Set(line, context.Clock.Now + 1000 * Math.Min(millis, int.MaxValue));
    }

    private Waiter? TryRegister(CommandBatch batch, WaitingNode node, in WaitReply reply, int count, ClaimTerms? claim)
    {
        if (reply.Keys > KeysPerWaiterMax || _places + reply.Keys > PlacesMax)
        {
            batch.Replies.SetDataError(
                0, reply.Keys > KeysPerWaiterMax ? "ERR a command may wait for at most 10000 keys"u8 : TooManyWaiters);
            return null;
        }

        _lastTicket = Math.Max(_lastTicket + 1, Math.Max(_trying.Ticket, clock.Now));
        var waiter = new Waiter(node, _trying.Id, _trying.Ticket == 0 ? _lastTicket : _trying.Ticket) { Count = count };
        node.Waiters[_trying.Id] = waiter;
        var arguments = WaitRequest.Replace(batch.Arguments.CallArguments(0), batch.ReplyBytes(0)[WaitReply.Bytes..]);
        var interest = reply.Kind == WaitKind.Group ? context.Store.HashOf(arguments[reply.Group]) : default;
        for (int key = reply.FirstKey; key < reply.FirstKey + reply.Keys; key++)
        {
            if (reply.Kind == WaitKind.Read) interest = context.Store.HashOf(arguments[key + reply.Keys]);
            // No command waits for a client's string, so that type stands for a series of a journal.
            var name = reply.Type == KeyType.String ? JournalKeys.HeadOf(arguments[key], arguments[reply.Group], _head) : arguments[key];
            Join(waiter, LineOf(IdOf(name), new LineName(reply.Kind, reply.Type, interest)));
            if (claim is { MinIdle: var idle }) Join(waiter, LineOf(IdOf(name), new LineName(reply.Kind, reply.Type, interest, idle)));
        }

        return waiter;
    }

    private ReplyDependency CountReplicas(CommandBatch batch, WaitingNode node)
    {
        var (id, lsn) = TryHeader.Of(batch);
        long wanted = BinaryPrimitives.ReadInt64LittleEndian(batch.Value(0));
        long wroteInTerm = BinaryPrimitives.ReadInt64LittleEndian(batch.Value(0)[sizeof(long)..]);
        // Committed writes keep their LSNs under a later leader.
        lsn = Math.Min(lsn == 0 ? long.MaxValue : lsn, context.Store.LastLsn.Value);
        bool mayBeLost = wroteInTerm != 0 && wroteInTerm != context.Leadership.Term.Value;
        int count = mayBeLost ? 0 : ReplicasWith(lsn);
        Leave(node.Id, id);
        if (mayBeLost || count >= wanted || (batch[0].Flags & CommandFlags.LastTry) != 0) batch.Replies.SetInteger(0, count);
        else if (_places >= PlacesMax) batch.Replies.SetError(0, TooManyWaiters);
        else
        {
            int replicas = (int)Math.Min(wanted, WritePolicy.CountMax);
            if (!_replicaLines.TryGetValue(replicas, out var line))
                _replicaLines[replicas] = line = new WaitLine(default, new LineName(WaitKind.Replicas, default, default), replicas);
            Join(node.Waiters[id] = new Waiter(node, id, lsn), line);
            new WaitReply(lsn, node.Epoch, IsInconclusive: true, WaitKind.Replicas, default, 0, 0, 0)
                .WriteTo(batch.Replies.SetBulk(0, WaitReply.Bytes));
            return ReplyDependency.None;
        }

        return ReplyDependency.Look(Lsn.None) with { Flushed = new Lsn(lsn) };
    }
}
