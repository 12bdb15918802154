using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Log;

namespace Cluster.Actors.Shards;

// Large values go to the replicas before the write that brings them takes its place in the log (DESIGN.md, "Large values").
internal sealed partial class ShardReplica
{
    /// <summary>Copied and hashed in one turn of the actor.</summary>
    private const int JoinBytes = 4 << 20;

    private readonly LargeWrites _large;
    private readonly AheadArguments _ahead = new();
    private readonly LargeRecords _largeRecords;
    private readonly List<CommandBatch> _arrived = [];
    private JoinedRecord? _joining;

    /// <summary>An answer whose record is put together from what is here.</summary>
    private sealed record JoinedRecord(Guid From, PullAnswerMessage Answer, RecordByReference Reference, AheadArguments.Entry Arguments, PreparedRecord Record);

    /// <summary>False: the batch may go on at once.</summary>
    private bool HoldForBytes(CommandBatch batch)
    {
        if (!_large.Takes(batch) || (_large.Count == 0 && _core.Configuration.Voters.Length == 1)) return false;
        if (_large.IsFull) Refuse(batch, ShardErrors.LargeValuesWait);
        else _large.Add(batch);
        return true;
    }

    /// <summary>Lets those go on whose bytes have arrived, and sends the next ones'. A write's time begins now.</summary>
    private void MoveLargeWrites(long now)
    {
        while (_large.Count > 0)
        {
            var configuration = _core.Configuration;
            _large.Begin(configuration.Voters.AsSpan(), now);
            // What waits to be evaluated here was sent first, also by the same connections. Drain takes it and comes back.
            if (CanEvaluate && _forwards.QueuedCount > 0) return;
            _arrived.Clear();
            if (!_large.TryTake(_core.Leader, configuration.Majority, now, _arrived)) return;
            if (!_leading && configuration.IsVoter(_services.NodeId)) _ahead.AddOwn(_arrived[0], now);
            foreach (var batch in _arrived)
            {
                batch.Progress.SubmittedAt = now;
                Submit(batch);
            }

            FlushBurst(now);
        }
    }

    /// <summary>The forward of a batch whose arguments are here already. False if they are not: its sender finds it missing, and sends it again with them.</summary>
    private bool TryComplete(CommandBatch batch)
    {
        if (!_ahead.TryTake(batch.Stamp, out var arguments)) return false;
        if (arguments.Own is not null)
        {
            // It has come back to where it began: another node took this one for the leader of a batch of its own.
            _ahead.PutBack(batch.Stamp, arguments);
            return false;
        }

        try
        {
            batch.TakeArguments(arguments.Bytes);
        }
        catch (CommandFormatException damaged)
        {
            _journal.Error(damaged, "arguments that went ahead are not those of their batch");
            return false;
        }

        batch.ArgumentsAt = [];
        return true;
    }

    private bool TryRefer(Guid to, PullAnswer answer, LogSlice slice)
    {
        // Arguments go ahead to voters only.
        if (!_core.Configuration.IsVoter(to) || _largeRecords.Refer(to, slice.First, slice.Range(0)) is not { } reference) return false;
        if (_core.TryCompleteAnswer(ref answer, slice.Last))
        {
            answer.DigestLsn = slice.Last;
            answer.Digest = slice.Digest;
            _registry.Sent(to, slice.Last);
            Send(to, new PullAnswerMessage(answer, reference));
        }

        slice.Dispose();
        return true;
    }

    /// <summary>Begins to put the record together, over several turns. False if its value is not here: the answer counts as one that cannot be used.</summary>
    private bool TryJoin(Guid from, PullAnswerMessage answer, RecordByReference reference)
    {
        DropJoined();
        if (!_ahead.TryTake(reference.Stamp, out var arguments)) return false;
        if ((long)reference.Offset + reference.ValueLength > arguments.Bytes.Length)
        {
            arguments.Release();
            return false;
        }

        var record = _store.Log.Prepare(reference.Length);
        reference.Head.Span.CopyTo(record.Rest);
        record.Advance(reference.Head.Length);
        _joining = new JoinedRecord(from, answer, reference, arguments, record);
        _mailbox.Post(JoinOn.Instance);
        return true;
    }

    public void JoinRecord()
    {
        if (_joining is not { } joining) return;
        var record = joining.Record;
        var (reference, arguments) = (joining.Reference, joining.Arguments);
        var rest = arguments.Bytes.Span.Slice(reference.Offset, reference.ValueLength)[^(record.Length - record.Filled)..];
        if (rest.Length > JoinBytes) rest = rest[..JoinBytes];
        rest.CopyTo(record.Rest);
        record.Advance(rest.Length);
        _core.AnswerArrives(joining.Answer.Answer.Number, _clock.Now);
        if (record.Filled < record.Length)
        {
            _mailbox.Post(JoinOn.Instance);
            return;
        }

        _joining = null;
        Receive(joining.From, new PullAnswerMessage(joining.Answer.Answer, new PreparedBytes(record)));
        // Unless the core could not use the answer any more, and will ask again, or more records of the batch may refer to them.
        bool isLast = reference.Offset + reference.ValueLength == arguments.Bytes.Length;
        if (_store.LastLsn < joining.Answer.Answer.Last) _ahead.PutBack(reference.Stamp, arguments);
        else if (isLast) arguments.Release();
        else _ahead.PutBackUsed(reference.Stamp, arguments);
    }

    private void DropJoined()
    {
        if (_joining is not { } joining) return;
        joining.Record.Dispose();
        _ahead.PutBack(joining.Reference.Stamp, joining.Arguments);
        _joining = null;
    }

    /// <summary>The next replica of the shard, or the leader, goes on with what waits.</summary>
    private void LeaveLargeWrites()
    {
        DropJoined();
        _ahead.Clear();
        _arrived.Clear();
        _large.TakeAll(_arrived);
        foreach (var batch in _arrived) _forwards.Enqueue(batch);
        _arrived.Clear();
    }
}

/// <summary>A record that lies ready for the log.</summary>
internal sealed class PreparedBytes(PreparedRecord record) : RecordBytes
{
    public PreparedRecord Record => record;

    public override int Length => record.Length;

    public override void CopyTo(Span<byte> to) => record.Bytes.CopyTo(to);

    /// <summary>If the log has not taken it.</summary>
    public override void Release() => record.Dispose();
}
