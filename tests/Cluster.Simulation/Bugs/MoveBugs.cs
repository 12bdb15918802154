using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Cluster.Commands.Execution;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Resharding;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Sessions;

namespace Cluster.Simulation.Bugs;

/// <summary>Plants the bugs of moves. Most change a forwarded batch, or the state of a shard's <see cref="MoveGate"/>.</summary>
internal sealed class MoveBugs(SeamBug bug)
{
    private readonly ConditionalWeakTable<object, MoveGate> _gates = [];
    private readonly Dictionary<ShardQueue, DirectReader> _readers = [];

    /// <summary>The records that the replay gets only after the scan, by the LSN before them.</summary>
    private readonly SortedDictionary<long, byte[]> _withheld = [];
    private bool _isScanning;
    private Storage.Log.ShardLog? _stalled;

    public static bool Includes(SeamBug bug) => bug is >= SeamBug.SealBeforeSession and <= SeamBug.MarkNeedsSpace;

    public void Completing(ClientBatch client, NodeProcess process)
    {
        var batch = client.Batch;
        if (bug == SeamBug.UnknownWriteRerouted && batch is { Attempt.IsExplicit: false, Blocked: null } && process.Router.Map.IsMoving
            && batch.ReplyBytes(batch.Count - 1).StartsWith("UNKNOWN "u8))
            batch.Deferral.Begin(batch.Count - 1);
    }

    public void Receiving(SimulatedReplica replica, object message)
    {
        if (GateOf(replica) is not { } gate)
            return;
        switch (bug, message is ShardInbound { Message: ForwardRequest forward } ? forward.Batch : message)
        {
            case (SeamBug.SealBeforeSession, CommandBatch { Attempt.MayBeAppended: true } batch) when gate.IsSealed:
                batch.Stamp = batch.Stamp with { Id = SessionId.Create(SessionId.BirthOf(batch.Stamp.Id), 1), Sequence = 1 };
                break;
            case (SeamBug.DeposedDriverAccepted, CommandBatch batch) when RequestIn(batch) is { Mark.Phase: MovePhase.Filling } request:
                if (gate.Mark is { Phase: MovePhase.Filling } mark && request.Mark.Attempt < mark.Attempt)
                    gate.Mark = request.Mark.Sequence > 0 ? request.Mark with { Sequence = request.Mark.Sequence - 1 } : default(MoveMark);
                break;
            case (SeamBug.ChildOpensEarly, CommandBatch batch) when RequestIn(batch) is { Mark.Phase: MovePhase.Ready } request:
                if (gate.Mark is not { Phase: MovePhase.Filling } || replica.Core is not { CanAppend: true } core)
                    break;
                foreach (var phase in (MovePhase[])[MovePhase.Ready, MovePhase.Open])
                {
                    var (store, early) = (replica.Local.Store, request.Mark with { Phase = phase });
                    if (store.AppendPut(core.Term, store.Log.LastTimestamp, default, MoveMark.Key, early.ToValue()).Appended)
                        gate.Appended(early);
                }

                break;
            case (SeamBug.WatchOfParentPasses, CommandBatch batch)
                when gate.BornIn > 0 && IsWhole(batch, CommandKind.Transaction) && new TransactionReader(batch.Value(0)).NextWatch():
                var watch = Writable(batch.Value(0))[(TransactionReader.HeaderBytes + sizeof(int))..];
                BinaryPrimitives.WriteInt64LittleEndian(watch, BinaryPrimitives.ReadInt64LittleEndian(watch) | gate.WatchTag);
                break;
            case (SeamBug.ParentDroppedEarly, _) when gate.Mark is { Phase: MovePhase.Open } open:
                gate.Mark = open with { Sequence = 0 };
                break;
            case (SeamBug.MarkNeedsSpace, Wake or CommandBatch) when gate.Phase is MovePhase.Moving or MovePhase.Paused:
                if (replica.Local.Store.Log is { Stall: null, Shortage: { } shortage } log)
                    PrivateState.SetStall(_stalled = log, shortage);
                break;
            case (SeamBug.MarkersDropped, CommandBatch batch) when RequestIn(batch) is { Mark.Phase: MovePhase.Filling } request:
                DropMarkers(request.Body.Span);
                break;
            case (SeamBug.OwnersCollide, MoveRead { Request: not null } read):
                KeepOwners(read.Body.Span);
                break;
            case (SeamBug.RenameMissed, MoveRead { Request: { } request } read) when gate.BornIn == 0:
                DelayReplay(request, read);
                break;
            case (SeamBug.PendingRecordCopied, MoveRead { Request.Step: MoveStep.ReadLog } read):
                for (var lsn = new Lsn(read.Through).Next; lsn <= replica.Checker.Log.Last.Lsn; lsn = lsn.Next)
                {
                    if (replica.Checker.Log[lsn] is { Operations: { Length: > 0 } pending, Mark: null })
                        PrivateState.BodyOf(read) = (byte[])[.. read.Body.Span, .. BitConverter.GetBytes(pending.Length), .. pending];
                }

                break;
        }
    }

    public void AfterMessage(SimulatedReplica replica)
    {
        if (_stalled is not null)
            PrivateState.SetStall(_stalled, null);
        _stalled = null;
        if (GateOf(replica) is not { } gate || !replica.Core!.IsLeading)
            return;
        var queue = replica.Process.Router.QueueOf(replica.Shard.Id);
        if (bug == SeamBug.SessionOfParentAccepted && gate.Mark is { } mark)
            gate.Mark = mark with { Horizon = 0 };
        if ((bug, gate.Phase) is (SeamBug.PauseIgnored, MovePhase.Paused) or (SeamBug.ChildExpiresEarly, MovePhase.Filling))
            PrivateState.PhaseOf(gate) = MovePhase.Open;
        if (bug == SeamBug.SentAwayBeforeSeal && gate.Phase is MovePhase.Paused or MovePhase.Sealed)
            PrivateState.CommittedOf(gate) = MovePhase.Sealed;
        if (bug != SeamBug.ReadAfterSeal)
            return;
        if (queue.Reader is { } reader)
            _readers[queue] = reader;
        else if (gate.IsSealed && _readers.TryGetValue(queue, out reader))
            (queue.Reader, reader.ConfirmedUntil) = (reader, replica.Core.ConfirmedUntil);
    }

    private static Span<byte> Writable(ReadOnlySpan<byte> bytes) =>
        MemoryMarshal.CreateSpan(ref MemoryMarshal.GetReference(bytes), bytes.Length);

    private static MoveRequest? RequestIn(CommandBatch batch) => IsWhole(batch, CommandKind.Move) ? MoveRequest.Of(batch) : null;

    /// <summary>A large batch arrives in parts.</summary>
    private static bool IsWhole(CommandBatch batch, CommandKind first) =>
        batch.Count > 0 && batch[0].Kind == first && batch[0].ValueOffset + batch[0].ValueLength <= batch.ArgumentBytes;

    private MoveGate? GateOf(SimulatedReplica replica) =>
        Includes(bug) && replica.Core is { } core ? _gates.GetValue(core, _ => PrivateState.PartOf<MoveGate>(replica.Host)) : null;

    private void DelayReplay(MoveRequest request, MoveRead read)
    {
        if (request.Step == MoveStep.Scan)
        {
            _isScanning = read.Cursor.Directory < CopyCursor.End;
            if (request.Cursor == new CopyCursor(0))
                _withheld.Clear();
        }
        else if (_isScanning)
        {
            if (read.Through > request.Lsn)
                (_withheld[request.Lsn], PrivateState.BodyOf(read)) = (read.Body.ToArray(), default);
        }
        else
        {
            PrivateState.BodyOf(read) = (byte[])[.. _withheld.Values.SelectMany(static records => records), .. read.Body.Span];
            _withheld.Clear();
        }
    }

    /// <summary>Each marker gets an owner that has no pages.</summary>
    private static void DropMarkers(ReadOnlySpan<byte> operations)
    {
        for (; KeyOperationView.TryParse(operations, out var one); operations = operations[one.Length..])
        {
            if (PageKey.IsMarker(one.Key) && !one.Value.IsEmpty)
                Writable(one.Key)[15] = Writable(one.Value)[7] = 1;
        }
    }

    /// <summary>Every owner looks as if an earlier move had made it unique.</summary>
    private static void KeepOwners(ReadOnlySpan<byte> groups)
    {
        while (groups.Length > sizeof(int) && BinaryPrimitives.ReadInt32LittleEndian(groups) is >= 0 and var length)
        {
            for (var rest = groups.Slice(sizeof(int), length); KeyOperationView.TryParse(rest, out var one); rest = rest[one.Length..])
            {
                if (PageKey.Is(one.Key) && PageOwner.Read(one.Key[8..]).Lsn > 0)
                    Writable(one.Key)[19] = 0x80;
                else if (KeyTags.HasPages(one.Tag))
                    Writable(one.Value)[13] = 0x80;
            }

            groups = groups[(sizeof(int) + length)..];
        }
    }
}
