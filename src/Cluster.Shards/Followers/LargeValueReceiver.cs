using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Replica;
using Cluster.Shards.Wire;
using Cluster.Storage.Log.Writing;

namespace Cluster.Shards.Followers;

/// <summary>Keeps arguments that were sent ahead of their write, and joins them with the batch or the record that follows.</summary>
internal sealed class LargeValueReceiver(ReplicaContext context)
{
    /// <summary>Copied and hashed in one turn.</summary>
    private const int JoinBytes = 4 << 20;

    private readonly AheadArguments _ahead = new();
    private Join? _join;

    public void Receive(Guid from, ArgumentsAhead ahead, long now)
    {
        if (_ahead.TryAdd(ahead.Stamp, ahead.Bytes, now)) context.Send(from, new ArgumentsHeld(ahead.Stamp));
    }

    /// <summary>The record of a write that this node forwards also comes back by reference.</summary>
    public void KeepOwn(CommandBatch batch, long now) => _ahead.AddOwn(batch, now);

    /// <summary>Gives a forwarded batch its arguments. If they are missing, the sender notices the gap and sends it whole.</summary>
    public bool TryComplete(CommandBatch batch)
    {
        if (!_ahead.TryTake(batch.Stamp, out var arguments)) return false;
        if (arguments.Own is not null)
        {
            // The batch has come back to the node where it started.
            _ahead.PutBack(batch.Stamp, arguments);
            return false;
        }

        try
        {
            batch.Codec.TakeArguments(arguments.Bytes);
        }
        catch (CommandFormatException damaged)
        {
            context.Logger.Error(damaged, "arguments that were sent ahead do not match their batch");
            return false;
        }

        batch.Arguments.AheadAt = [];
        return true;
    }

    /// <summary>Starts to assemble a record over several turns. Returns false if its value is not here.</summary>
    public bool TryBeginJoin(Guid from, in PullAnswer answer, RecordByReference reference)
    {
        DropJoin();
        if (!_ahead.TryTake(reference.Stamp, out var arguments)) return false;
        if ((long)reference.Offset + reference.ValueLength > arguments.Bytes.Length)
        {
            arguments.Release();
            return false;
        }

        var record = context.Store.Log.Prepare(reference.Length);
        reference.Head.Span.CopyTo(record.Rest);
        record.Advance(reference.Head.Length);
        _join = new Join(from, answer, reference, arguments, record);
        context.Mailbox.Post(JoinOn.Instance);
        return true;
    }

    /// <summary>Returns the leader's reply once its record is whole. The caller handles it and then calls <see cref="EndJoin"/>.</summary>
    public ShardInbound? ContinueJoin(long now)
    {
        if (_join is not var (from, answer, reference, arguments, record)) return null;
        var rest = arguments.Bytes.Span.Slice(reference.Offset, reference.ValueLength)[^(record.Length - record.Filled)..];
        if (rest.Length > JoinBytes) rest = rest[..JoinBytes];
        rest.CopyTo(record.Rest);
        record.Advance(rest.Length);
        context.Core.AnswerArrives(answer.Number, now);
        if (record.Filled == record.Length) return new ShardInbound(from, new PullAnswerMessage(answer, new PreparedBytes(record)));
        context.Mailbox.Post(JoinOn.Instance);
        return null;
    }

    /// <summary>Keeps the arguments if the core will pull the record again, or if more records of the batch may refer to them.</summary>
    public void EndJoin()
    {
        var (_, answer, reference, arguments, _) = _join!;
        _join = null;
        if (context.Store.LastLsn < answer.Last) _ahead.PutBack(reference.Stamp, arguments);
        else if (reference.Offset + reference.ValueLength == arguments.Bytes.Length) arguments.Release();
        else _ahead.PutBackUsed(reference.Stamp, arguments);
    }

    public void Tick(long now) => _ahead.Tick(now);

    /// <summary>Before parking. Newer arguments may belong to a write that is about to wake the replica.</summary>
    public void DropIdle(long now) => _ahead.GiveUp(now - (long)context.Settings.ParkAfter.TotalMicroseconds);

    public void Close()
    {
        DropJoin();
        _ahead.Clear();
    }

    private void DropJoin()
    {
        if (_join is not { } join) return;
        join.Record.Dispose();
        _ahead.PutBack(join.Reference.Stamp, join.Arguments);
        _join = null;
    }

    private sealed record Join(
        Guid From, PullAnswer Answer, RecordByReference Reference, AheadArguments.Entry Arguments, PreparedRecord Record);
}

/// <summary>A record that is ready for the log.</summary>
internal sealed class PreparedBytes(PreparedRecord record) : RecordBytes
{
    public PreparedRecord Record => record;

    public override int Length => record.Length;

    public override void CopyTo(Span<byte> to) => record.Bytes.CopyTo(to);

    /// <summary>Does nothing if the log has taken the record.</summary>
    public override void Release() => record.Dispose();
}
