using System.Buffers.Binary;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Replica;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Store;

namespace Cluster.Shards.Followers;

/// <summary>One term's side of the pulls: reads records from memory or disk and sends them whole, in parts or by reference.</summary>
internal sealed class RecordSender(ReplicaContext context, ReplicaRegistry registry, LargeRecords largeRecords, LearnerThrottle learners)
    : ReplicaPart
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;
    private readonly SentParts _parts = new();

    /// <summary>The newest reply with records for each member.</summary>
    private readonly Dictionary<Guid, PullAnswerMessage> _newest = [];

    public override long DueAt => learners.DueAt;

    public void Answer(in Effect effect, long now)
    {
        // The pull is a repetition. The same records once more would only lengthen the queue that has made it time out.
        var answer = effect.PullAnswer;
        if (!answer.IsAhead && _newest.TryGetValue(effect.To, out var newest) && !newest.HasLeft) return;
        if (!_core.Configuration.IsVoter(effect.To) && learners.TryHold(in effect, now)) return;
        if (answer.PartOffset > 0 && _parts.Find(answer.After) is { } held)
        {
            SendPart(effect.To, answer, held, effect.MaxBytes, now);
            return;
        }

        switch (_store.Log.TryRead(answer.After, effect.MaxBytes, out var slice))
        {
            case LogReadOutcome.Records:
                SendRecords(effect.To, answer, slice!, effect.MaxBytes, now);
                break;
            case LogReadOutcome.AtEnd:
                if (_core.TryCompleteAnswer(ref answer, answer.After)) context.Send(effect.To, new PullAnswerMessage(answer, bytes: null));
                break;
            case LogReadOutcome.Released:
                // The core reports this in its reply to the next pull.
                _core.Released(_store.FirstLsn);
                break;
            default:
                // If all workers are busy, the pull gets no reply and the replica repeats it.
                context.Workers.TryRun(new LogRead(_store, effect.To, answer, effect.MaxBytes, context.Mailbox));
                break;
        }
    }

    /// <param name="sender">Null if the replica does not lead any longer. What the read has found out about the log still counts.</param>
    public static void ReadDone(RecordSender? sender, ReplicaContext context, LogRead read, long now)
    {
        if (read.Failure is { } failure)
            context.Logger.Error(failure, "reading the log after LSN {Lsn} for a replica has failed", read.Answer.After.Value);
        else if (read.Outcome == LogReadOutcome.Released) context.Core.Released(context.Store.Log.FirstAfter(read.Answer.After));
        else if (sender is null) read.Slice?.Dispose();
        else if (read.Outcome == LogReadOutcome.Records) sender.SendRecords(read.To, read.Answer, read.Slice!, read.MaxBytes, now);
    }

    public override void Tick(long now)
    {
        _parts.Tick(now);
        while (learners.TryTakeDue(now, out var answer)) Answer(in answer, now);
    }

    public void DropParts()
    {
        _parts.Clear();
        _newest.Clear();
    }

    public override void EndLeadership() => DropParts();

    private static int FirstRecordLength(LogSlice slice) =>
        BinaryPrimitives.ReadInt32LittleEndian(slice.Range(0)[RecordFormat.LengthOffset..]);

    private void SendRecords(Guid to, PullAnswer answer, LogSlice slice, int maxBytes, long now)
    {
        if (answer.PartOffset > 0 || FirstRecordLength(slice) > maxBytes)
        {
            if (answer.PartOffset > 0 || !TrySendReference(to, answer, slice)) SendPart(to, answer, new SharedSlice(slice), maxBytes, now);
            return;
        }

        _parts.Drop(to);
        if (!TryComplete(to, ref answer, slice))
        {
            slice.Dispose();
            return;
        }

        NoteSending(to, ref answer, slice.Length, now);
        Send(to, answer, new SliceBytes(slice));
    }

    private bool TrySendReference(Guid to, PullAnswer answer, LogSlice slice)
    {
        // Arguments are sent ahead to voters only.
        if (!_core.Configuration.IsVoter(to) || largeRecords.Refer(to, slice.First, slice.Range(0)) is not { } reference) return false;
        // The member needs several turns to join the record, so nothing is sent ahead of its next pull.
        if (TryComplete(to, ref answer, slice)) Send(to, answer, reference);
        slice.Dispose();
        return true;
    }

    private bool TryComplete(Guid to, ref PullAnswer answer, LogSlice slice)
    {
        if (!_core.TryCompleteAnswer(ref answer, slice.Last)) return false;
        (answer.DigestLsn, answer.Digest) = (slice.Last, slice.Digest);
        registry.Sent(to, slice.Last);
        return true;
    }

    private void Send(Guid to, in PullAnswer answer, RecordBytes bytes) =>
        context.Send(to, _newest[to] = new PullAnswerMessage(answer, bytes));

    /// <summary>Takes over the caller's reference to the record.</summary>
    private void SendPart(Guid to, PullAnswer answer, SharedSlice record, int maxBytes, long now)
    {
        int total = FirstRecordLength(record.Slice);
        int offset = answer.PartOffset;
        int length = Math.Min(maxBytes, total - offset);
        if (length <= 0 || !_core.TryCompleteAnswerWithPart(ref answer, length, total))
        {
            record.Release();
            return;
        }

        if (offset + length < total) _parts.Hold(to, record, now);
        else _parts.Drop(to);
        NoteSending(to, ref answer, length, now);
        Send(to, answer, new PartBytes(record, offset, length));
    }

    private void NoteSending(Guid to, ref PullAnswer answer, int bytes, long now)
    {
        _core.SendsAnswer(to, ref answer, bytes, now);
        if (_core.Configuration.IsVoter(to)) learners.End(to);
        else learners.Sent(to, bytes, _store.Log.AppendedBytes);
    }
}
