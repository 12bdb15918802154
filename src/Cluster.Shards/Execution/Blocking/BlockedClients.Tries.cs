using System.Runtime.InteropServices;
using System.Text;
using Cluster.Commands.Execution;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Waiting;
using ClusterConnections;

namespace Cluster.Shards.Execution.Blocking;

// The life of one call. It has at most one try in flight, and gets its reply only when it has none (C24).
internal sealed partial class BlockedClients
{
    /// <summary>Tries complete on the shard's actor, because they never pass through its queue.</summary>
    private void TryCompleted(BlockedCall call, CommandBatch batch)
    {
        if (call.Tries > 1) _retries--;
        call.Try = null;
        EndTry(call, batch);
    }

    private static bool IsOver(BlockedCall call) => call.HasTimedOut || call.EndedBy != WaitEnd.None;

    /// <summary>Its time is up, but nil would be untrue: no try has found its keys empty.</summary>
    private static bool NeedsLastTry(BlockedCall call) =>
        IsOver(call) && call.EndedBy is WaitEnd.None or WaitEnd.Timeout && !call.HasFoundNothing;

    private static bool IsUnknown(CommandBatch? failed) =>
        failed is not null && RedisError.CodeOf(failed.ReplyBytes(0)) == RedisCode.Unknown;

    private static void Retry(BlockedCall call, Queue<BlockedCall> queue)
    {
        call.IsDue = true;
        if (call.Try is null) queue.Enqueue(call);
    }

    private CommandBatch BeginTry(BlockedCall call)
    {
        var client = call.Batch!;
        var batch = NewBatch(call);
        (batch.Session, batch.Policy, batch.Database) = (client.Session, client.Policy, client[0].Database);
        if (services.Router.Map.IsMoving) batch.Client = client.Client;
        call.MayWrite = client.HasWrite && call.Failed is null;
        var flags = client[0].Flags | CommandFlags.Try | (NeedsLastTry(call) ? CommandFlags.LastTry : 0);
        var header = new TryHeader(call.Id, call.Ticket);
        batch.Add(client[0].Kind, MemoryMarshal.AsBytes(new ReadOnlySpan<TryHeader>(in header)), call.Replaced ?? client.Value(0), flags);
        // The same stamp finds the record of a try whose outcome is unknown, so no second element is taken.
        if (call.Failed is { } failed && IsUnknown(failed))
            (batch.Stamp, batch.Attempt.MayBeAppended, batch.Attempt.EarlierTerm) = (failed.Stamp, true, failed.Attempt.EarlierTerm);
        call.Failed?.Release();
        (call.Try, call.Failed, call.IsDue) = (batch, null, false);
        if (++call.Tries > 1) _retries++;
        return batch;
    }

    private void EndTry(BlockedCall call, CommandBatch batch)
    {
        bool wasLast = (batch[0].Flags & CommandFlags.LastTry) != 0;
        if (batch.Replies.IsMoved && TryFollowKeys(call, batch)) return;
        if (WaitReply.TryRead(batch, out var reply))
        {
            NoteRegistration(call, batch, reply);
            batch.Release();
        }
        else if (!wasLast && IsOutage(batch))
        {
            call.Failed = batch;
            if ((batch[0].Flags & CommandFlags.Withdrawn) == 0) _pausedUntil = _clock.Now + PauseMicros;
        }
        else
        {
            // A leader that has evaluated the try has removed the waiter itself.
            bool mayBeRegistered = batch.ReplyTo(0).Kind == ReplyKind.Error;
            call.Batch!.Deferral.AdoptReplies(batch);
            batch.Release();
            Finish(call, mayBeRegistered);
            return;
        }

        call.HasTimedOut |= _clock.Now >= call.Deadline;
        if (IsOver(call) && Conclude(call)) return;
        call.MayWrite = false;
        if (call.MarkWaiting() && call.Deadline != long.MaxValue) _deadlines.Add(call);
        if (call.Failed is null && (call.IsDue || IsOver(call))) Retry(call, _woken);
        else if (call.Failed is not null || call.Epoch < _epoch || call.Epoch == 0) Retry(call, _unregistered);
    }

    /// <summary>Hands the call to the shard that has its keys now. Otherwise it leaves an error in the try.</summary>
    private bool TryFollowKeys(BlockedCall call, CommandBatch moved)
    {
        services.Router.NoteSealed(shard);
        var client = call.Batch!;
        int home = CommandHome.Of(client, 0, services.Router.Map, shard);
        if (home == shard || home == CommandHome.Several)
        {
            moved.Replies.SetError(0, home == shard ? ShardErrors.BeingMoved : Rerouting.Parted);
            return false;
        }

        moved.Release();
        _left.Add(call.Id);
        _calls.Remove(call.Id);
        _deadlines.Remove(call);
        services.Router.QueueOf(home).TakeOver(call);
        return true;
    }

    private void NoteRegistration(BlockedCall call, CommandBatch batch, in WaitReply reply)
    {
        if (batch.ReplyBytes(0)[WaitReply.Bytes..] is { IsEmpty: false } replacements)
        {
            var replaced = CommandBatch.Rent();
            replaced.Arguments.AddCall(WaitRequest.Replace(batch.Arguments.CallArguments(0), replacements), writes: false, protocol: 2);
            call.Replaced = replaced.Value(0).ToArray();
            replaced.Release();
        }

        if (reply.Epoch > 0) call.Ticket = reply.Ticket;
        call.HasFoundNothing |= reply is { Epoch: > 0, IsInconclusive: false };
        call.Epoch = reply.Epoch;
        NoteEpoch(reply.Epoch);
    }

    /// <summary>An unknown outcome that comes before the write timeout is a leader's verdict. Asking again would not change it.</summary>
    private bool IsOutage(CommandBatch batch)
    {
        if (batch.ReplyTo(0).Kind != ReplyKind.Error) return false;
        if (!IsUnknown(batch)) return RedisError.CodeOf(batch.ReplyBytes(0)) is RedisCode.TryAgain or RedisCode.ClusterDown;
        return batch.Stamp.IsPresent && _clock.Now - batch.Progress.SubmittedAt >= services.Settings.WriteTimeout.TotalMicroseconds;
    }

    /// <summary>The call's time is up, or it was ended.</summary>
    private void Interrupt(BlockedCall call)
    {
        if (!call.IsWith(this)) return;
        if (call.Try is null)
        {
            if (!Conclude(call)) Retry(call, _woken);
        }
        else if (!NeedsLastTry(call))
        {
            call.Try.Arguments[0].Flags |= CommandFlags.Withdrawn;
            _hasWithdrawn = true;
        }
    }

    /// <summary>Replies to a call that is over. Returns false if it needs a last try first.</summary>
    private bool Conclude(BlockedCall call)
    {
        var batch = call.Batch!;
        if (IsUnknown(call.Failed) || (NeedsLastTry(call) && call.Failed is not null)) batch.Deferral.AdoptReplies(call.Failed!);
        else if (NeedsLastTry(call)) return false;
        else if (call.EndedBy == WaitEnd.Error) batch.Replies.SetError(0, "UNBLOCKED client unblocked via CLIENT UNBLOCK"u8);
        else if (call.EndedBy == WaitEnd.ClientGone)
            batch.Replies.SetError(0, "UNBLOCKED the client has closed its side of the connection"u8);
        else if (call.EndedBy == WaitEnd.NodeStops) batch.Replies.SetError(0, ShardErrors.Stopping);
        else batch.Replies.SetResp(0, (batch[0].Flags & CommandFlags.Resp3) != 0 ? "_\r\n"u8 : "*-1\r\n"u8, hasWritten: false);
        Finish(call, mayBeRegistered: true);
        return true;
    }

    /// <summary>Ends a call that its client may not repeat. An unknown outcome of its last try remains the reply.</summary>
    private bool TryRefuse(BlockedCall call)
    {
        if (call.Refusal() is not { } error) return false;
        if (IsUnknown(call.Failed)) call.Batch!.Deferral.AdoptReplies(call.Failed!);
        else call.Batch!.Replies.SetError(0, Encoding.Latin1.GetBytes(error));
        Finish(call, mayBeRegistered: true);
        return true;
    }

    private void Finish(BlockedCall call, bool mayBeRegistered)
    {
        var batch = call.Batch!;
        if (mayBeRegistered) _left.Add(call.Id);
        _calls.Remove(call.Id);
        _deadlines.Remove(call);
        call.Failed?.Release();
        call.Failed = null;
        call.MarkDone();
        if (_unregistered.Count > 2 * _calls.Count) DropEnded();
        batch.Complete();
    }

    /// <summary>Without a leader, nothing else takes calls from that queue.</summary>
    private void DropEnded()
    {
        var live = _unregistered.Where(call => call.IsWith(this)).Distinct().ToArray();
        _unregistered.Clear();
        foreach (var call in live) _unregistered.Enqueue(call);
    }
}
