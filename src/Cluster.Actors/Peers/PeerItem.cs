using Cluster.Actors.Peers.Requests;
using Cluster.Replication;
using Cluster.Replication.Rounds;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Wire;
using Cluster.Storage.Records;

namespace Cluster.Actors.Peers;

/// <summary>What an item of a peer frame is. On the wire: append only.</summary>
internal enum PeerItemKind : byte
{
    Pull = 1,
    PullAnswer = 2,
    Ack = 3,
    VoteRequest = 4,
    VoteReply = 5,
    LeaderNotice = 6,
    ForwardRequest = 7,
    ForwardReply = 8,
    ReplicaStatus = 9,
    TimeoutNow = 10,

    /// <summary>The arguments of a large batch, before the batch.</summary>
    ArgumentsAhead = 11,
    ArgumentsHeld = 12,

    /// <summary>ForwardRequest and PullAnswer without the data that was sent ahead.</summary>
    ForwardRequestWithoutArguments = 13,
    PullAnswerByReference = 14,
    NotAMember = 15,
    SnapshotRequest = 16,
    SnapshotAnswer = 17,
    WaitersWoken = 18,
    WaitersLeft = 19,

    /// <summary>Link-level: covers all shards parked on both nodes.</summary>
    NodeHeartbeat = 20,

    /// <summary>Link-level: the sender's clocks.</summary>
    ClockReading = 21,

    /// <summary>Link-level: a piece of the stream between the nodes' brokers, and an acknowledgement.</summary>
    BrokerStream = 22,

    /// <summary>Link-level: a piece of a request between the nodes, or of its reply.</summary>
    StreamPiece = 23,

    /// <summary>A ForwardRequest with its sender's endorsement.</summary>
    EndorsedRead = 24,

    /// <summary>Link-level: a round of a shard's reads, and what the replica has published.</summary>
    ReadQuestion = 25,
    ReadAnswer = 26,

    /// <summary>Both forms of a ForwardRequest, with its place in its pipeline.</summary>
    PlacedWrite = 27,
    PlacedWriteWithoutArguments = 28,

    Repair = 30,
    RollCall = 40,

    /// <summary>A piece of an item that is too large for one frame: u8 kind, i32 bytes of the whole, i32 offset, bytes.</summary>
    Part = 255,
}

/// <summary>The bytes of one message between shards (docs/formats/peer-frame.md). Fields in the order of the core's declarations.</summary>
internal static partial class PeerItem
{
    /// <summary>Small, so that other messages wait little and frames stay off the large object heap.</summary>
    public const int PartBytesMax = 16 * 1024;

    public const int PartHeaderBytes = 1 + 4 + 4;

    /// <summary>Room for the fixed fields of any item.</summary>
    private const int FieldBytesMax = 256;

    /// <summary>The approximate encoded size; never less than the message's variable parts.</summary>
    public static int BytesOf(IShardMessage message) => FieldBytesMax + message switch
    {
        PullAnswerMessage answer =>
            BytesOf(answer.Bytes) + ((answer.Answer.TermStarts?.Length ?? 0) + (answer.Answer.Timeline?.Length ?? 0)) * 16,
        ForwardRequest request => ForwardRequestItems.BytesOf(request),
        ArgumentsAhead ahead => ahead.Batch?.ArgumentBytes ?? ahead.Bytes.Length,
        ForwardReply reply => reply.Batch?.Codec.RepliesBytes ?? 0,
        SnapshotAnswer answer => answer.Chunk?.Length ?? 0,
        RepairReply repair => repair.Answer.Copies.Length,
        RollCallMessage roll => (roll.Electorate.Length + roll.Nodes.Length) * 24,
        WaitersWoken woken => woken.Ids.Length * sizeof(long),
        WaitersLeft left => left.Ids.Length * sizeof(long),
        StreamPiece piece => piece.Bytes.Length,
        _ => 0,
    };

    public static PeerItemKind Write(IShardMessage message, WireWriter to)
    {
        switch (message)
        {
            case StreamPiece piece: return piece.Write(to);
            case ReadRounds.PendingQuestion pending: return RoundItems.Write(pending.Depart(), to);
            case ReadQuestion question: return RoundItems.Write(question, to);
            case ReadAnswer answer: return RoundItems.Write(answer, to);
            case Pull pull:
                Write(pull, to);
                return PeerItemKind.Pull;
            case PullAnswerMessage answer:
                Write(answer, to);
                return answer.Bytes is RecordByReference ? PeerItemKind.PullAnswerByReference : PeerItemKind.PullAnswer;
            case Ack ack:
                Write(ack, to);
                return PeerItemKind.Ack;
            case VoteRequest request:
                Write(request, to);
                return PeerItemKind.VoteRequest;
            case VoteReply reply:
                Write(reply, to);
                return PeerItemKind.VoteReply;
            case LeaderNotice notice:
                to.I64(notice.Term.Value);
                to.I64(notice.SentAt);
                to.Bool(notice.Resigned);
                return PeerItemKind.LeaderNotice;
            case TimeoutNow order:
                to.I64(order.Term.Value);
                WriteUnlessZero(order.VoidFrom, to);
                return PeerItemKind.TimeoutNow;
            case RollCallMessage roll:
                roll.Write(to);
                return PeerItemKind.RollCall;
            case NotAMemberMessage removed:
                to.I64(removed.ConfigurationLsn);
                to.I64(removed.LastIncarnation);
                return PeerItemKind.NotAMember;
            case ForwardRequest request:
                ForwardRequestItems.Write(request, to);
                return ForwardRequestItems.KindOf(request);
            case ArgumentsAhead ahead:
                Write(ahead.Stamp, to);
                to.Raw(ahead.Batch is { } large ? large.Arguments.Bytes.Written : ahead.Bytes.Span);
                return PeerItemKind.ArgumentsAhead;
            case ArgumentsHeld held:
                Write(held.Stamp, to);
                return PeerItemKind.ArgumentsHeld;
            case ForwardReply reply:
                Write(reply, to);
                return PeerItemKind.ForwardReply;
            case ReplicaStatusMessage status:
                to.U8((byte)((byte)status.State | (status.IsDiskFull ? DiskFullBit : 0) | (status.IsClockWrong ? ClockWrongBit : 0)
                    | (status.LacksHeadroom ? NoHeadroomBit : 0)));
                to.I64(status.Applied);
                to.I64(status.Durable);
                to.I64(status.ApplyErrors);
                to.I64(status.Divergences);
                return PeerItemKind.ReplicaStatus;
            case SnapshotRequest request:
                SnapshotItems.Write(request, to);
                return PeerItemKind.SnapshotRequest;
            case SnapshotAnswer answer:
                SnapshotItems.Write(answer, to);
                return PeerItemKind.SnapshotAnswer;
            case IRepairMessage repair:
                RepairItems.Write(repair, to);
                return PeerItemKind.Repair;
            case WaitersWoken woken:
                WaiterIds.Write(woken.Ids, to);
                return PeerItemKind.WaitersWoken;
            case WaitersLeft left:
                WaiterIds.Write(left.Ids, to);
                return PeerItemKind.WaitersLeft;
            default:
                throw new ArgumentException($"{message.GetType()} cannot be sent between nodes");
        }
    }

    /// <summary>Throws <see cref="WireFormatException"/>, also for a kind that this version does not know.</summary>
    public static IShardMessage Read(PeerItemKind kind, ReadOnlyMemory<byte> body)
    {
        var from = new WireReader(body);
        IShardMessage message = kind switch
        {
            PeerItemKind.Pull => ReadPull(ref from),
            PeerItemKind.PullAnswer => ReadPullAnswer(ref from, byReference: false),
            PeerItemKind.PullAnswerByReference => ReadPullAnswer(ref from, byReference: true),
            PeerItemKind.ArgumentsAhead => new ArgumentsAhead(ReadStamp(ref from), from.Raw(from.Remaining)),
            PeerItemKind.ArgumentsHeld => new ArgumentsHeld(ReadStamp(ref from)),
            PeerItemKind.Ack => ReadAck(ref from),
            PeerItemKind.VoteRequest => ReadVoteRequest(ref from),
            PeerItemKind.VoteReply => ReadVoteReply(ref from),
            PeerItemKind.LeaderNotice => new LeaderNotice { Term = new Term(from.I64()), SentAt = from.I64(), Resigned = from.Bool() },
            PeerItemKind.TimeoutNow => new TimeoutNow { Term = new Term(from.I64()), VoidFrom = ReadOrZero(ref from) },
            PeerItemKind.ForwardRequest or PeerItemKind.ForwardRequestWithoutArguments or PeerItemKind.EndorsedRead
                or PeerItemKind.PlacedWrite or PeerItemKind.PlacedWriteWithoutArguments => ForwardRequestItems.Read(ref from, kind),
            PeerItemKind.ReadQuestion => RoundItems.ReadQuestion(ref from),
            PeerItemKind.ReadAnswer => RoundItems.ReadAnswer(ref from),
            PeerItemKind.RollCall => RollCallMessage.Read(ref from),
            PeerItemKind.NotAMember => new NotAMemberMessage(from.I64(), from.I64()),
            PeerItemKind.ForwardReply => ReadForwardReply(ref from),
            PeerItemKind.ReplicaStatus => ReadStatus(ref from),
            PeerItemKind.SnapshotRequest => SnapshotItems.ReadRequest(ref from),
            PeerItemKind.SnapshotAnswer => SnapshotItems.ReadAnswer(ref from),
            PeerItemKind.Repair => RepairItems.Read(ref from),
            PeerItemKind.WaitersWoken => new WaitersWoken(WaiterIds.Read(ref from)),
            PeerItemKind.WaitersLeft => new WaitersLeft(WaiterIds.Read(ref from)),
            _ => throw new WireFormatException($"unknown item kind {(byte)kind}"),
        };
        from.End();
        return message;
    }

    /// <summary>In the state byte of a replica status.</summary>
    private const byte DiskFullBit = 0x80, ClockWrongBit = 0x40, NoHeadroomBit = 0x20;

    /// <summary>In the outcome of a pull answer.</summary>
    private const byte NoLeaseBit = 0x80, AheadBit = 0x40, ShortLeaseBit = 0x20, DefersPullBit = 0x10;

    private static ReplicaStatusMessage ReadStatus(ref WireReader from)
    {
        byte first = from.U8();
        var state = (ShardState)(first & ~(DiskFullBit | ClockWrongBit | NoHeadroomBit));
        if (state > ShardState.Stopping) throw new WireFormatException($"unknown replica state {first}");
        return new ReplicaStatusMessage(state, from.I64(), from.I64(), from.I64(), from.I64())
        {
            IsDiskFull = (first & DiskFullBit) != 0,
            IsClockWrong = (first & ClockWrongBit) != 0,
            LacksHeadroom = (first & NoHeadroomBit) != 0,
        };
    }

    private static void Write(in Pull pull, WireWriter to)
    {
        to.I64(pull.Number);
        to.I64(pull.Term.Value);
        to.I64(pull.Incarnation);
        to.I64(pull.After.Value);
        to.I64(pull.AfterTerm.Value);
        to.I32(pull.MaxBytes);
        to.I64(pull.WaitMicros);
        to.I64(pull.Applied.Value);
        to.I64(pull.Durable.Value);
        to.I64(pull.DurableTerm.Value);
        to.I64(pull.Echo);
        to.I32(pull.PartOffset);
        to.I64(pull.PartTerm.Value);
        if (pull.Continues) to.U8(1);
    }

    private static Pull ReadPull(ref WireReader from) => new()
    {
        Number = from.I64(),
        Term = new Term(from.I64()),
        Incarnation = from.I64(),
        After = new Lsn(from.I64()),
        AfterTerm = new Term(from.I64()),
        MaxBytes = from.I32(),
        WaitMicros = from.I64(),
        Applied = new Lsn(from.I64()),
        Durable = new Lsn(from.I64()),
        DurableTerm = new Term(from.I64()),
        Echo = from.I64(),
        PartOffset = from.I32(),
        PartTerm = new Term(from.I64()),
        Continues = from.Remaining > 0 && from.Bool(),
    };

    private static void Write(PullAnswerMessage message, WireWriter to)
    {
        var answer = message.Answer;
        to.I64(answer.Number);
        to.I64(answer.Term.Value);
        to.U8((byte)((byte)answer.Outcome | (answer.HasNoLease ? NoLeaseBit : 0) | (answer.IsAhead ? AheadBit : 0)
            | (answer.HasShortLease ? ShortLeaseBit : 0) | (answer.DefersPull ? DefersPullBit : 0)));
        to.I64(answer.After.Value);
        to.I64(answer.Last.Value);
        Write(answer.TermStarts, to);
        to.I64(answer.Commit.Value);
        to.I64(answer.Oldest.Value);
        to.I64(answer.SentAt);
        to.I32(answer.PartOffset);
        to.I32(answer.PartLength);
        to.I32(answer.PartTotal);
        to.I64(answer.PartTerm.Value);
        Write(answer.Timeline, to);
        to.I64(answer.Head.Value);
        Write(answer.LeaderHint, to);
        to.I64(answer.DigestLsn.Value);
        to.U64(answer.Digest);
        to.I64(answer.Incarnation);
        if (message.Bytes is RecordByReference reference)
        {
            Write(reference, to);
            return;
        }

        int bytes = message.Bytes?.Length ?? 0;
        to.I32(bytes);
        if (bytes == 0) return;
        message.Bytes!.CopyTo(to.GetSpan(bytes)[..bytes]);
        to.Advance(bytes);
    }

    private static PullAnswerMessage ReadPullAnswer(ref WireReader from, bool byReference)
    {
        var (number, term, outcome) = (from.I64(), from.I64(), from.U8());
        var answer = new PullAnswer
        {
            Number = number,
            Term = new Term(term),
            Outcome = (PullOutcome)(outcome & ~(NoLeaseBit | AheadBit | ShortLeaseBit | DefersPullBit)),
            IsAhead = (outcome & AheadBit) != 0,
            HasNoLease = (outcome & NoLeaseBit) != 0,
            HasShortLease = (outcome & ShortLeaseBit) != 0,
            DefersPull = (outcome & DefersPullBit) != 0,
            After = new Lsn(from.I64()),
            Last = new Lsn(from.I64()),
            TermStarts = ReadTerms(ref from),
            Commit = new Lsn(from.I64()),
            Oldest = new Lsn(from.I64()),
            SentAt = from.I64(),
            PartOffset = from.I32(),
            PartLength = from.I32(),
            PartTotal = from.I32(),
            PartTerm = new Term(from.I64()),
            Timeline = ReadTerms(ref from),
            Head = new Lsn(from.I64()),
            LeaderHint = ReadNode(ref from),
            DigestLsn = new Lsn(from.I64()),
            Digest = from.U64(),
            Incarnation = from.I64(),
        };
        if (answer.Outcome > PullOutcome.NotRegistered) throw new WireFormatException($"unknown pull outcome {(byte)answer.Outcome}");
        var bytes = from.Bytes();
        if (byReference) return new PullAnswerMessage(answer, ReadReference(bytes, ref from));
        return new PullAnswerMessage(answer, bytes.IsEmpty ? null : new ReceivedBytes(bytes));
    }

    private static void Write(in Ack ack, WireWriter to)
    {
        to.I64(ack.Term.Value);
        to.I64(ack.Incarnation);
        to.I64(ack.Durable.Value);
        to.I64(ack.DurableTerm.Value);
        to.I64(ack.Applied.Value);
        to.I64(ack.Echo);
    }

    private static Ack ReadAck(ref WireReader from) => new()
    {
        Term = new Term(from.I64()),
        Incarnation = from.I64(),
        Durable = new Lsn(from.I64()),
        DurableTerm = new Term(from.I64()),
        Applied = new Lsn(from.I64()),
        Echo = from.I64(),
    };

    private static void Write(in VoteRequest request, WireWriter to)
    {
        to.Bool(request.PreVote);
        to.I64(request.Term.Value);
        to.I64(request.Incarnation);
        to.I64(request.LastLsn.Value);
        to.I64(request.LastTerm.Value);
        to.I64(request.Round);
        to.I64(request.TransferFrom.Value);
        WriteUnlessZero(request.TransferVoidFrom, to);
    }

    private static VoteRequest ReadVoteRequest(ref WireReader from) => new()
    {
        PreVote = from.Bool(),
        Term = new Term(from.I64()),
        Incarnation = from.I64(),
        LastLsn = new Lsn(from.I64()),
        LastTerm = new Term(from.I64()),
        Round = from.I64(),
        TransferFrom = new Term(from.I64()),
        TransferVoidFrom = ReadOrZero(ref from),
    };

    /// <summary>For a field that older builds do not know.</summary>
    private static void WriteUnlessZero(long value, WireWriter to)
    {
        if (value != 0) to.I64(value);
    }

    private static long ReadOrZero(ref WireReader from) => from.Remaining > 0 ? from.I64() : 0;

    private static void Write(in VoteReply reply, WireWriter to)
    {
        to.Bool(reply.PreVote);
        to.I64(reply.Term.Value);
        to.I64(reply.Incarnation);
        to.I64(reply.Round);
        to.Bool(reply.Granted);
        to.Bool(reply.Doubtful);
    }

    private static VoteReply ReadVoteReply(ref WireReader from) => new()
    {
        PreVote = from.Bool(),
        Term = new Term(from.I64()),
        Incarnation = from.I64(),
        Round = from.I64(),
        Granted = from.Bool(),
        Doubtful = from.Bool(),
    };

    private static void WriteFields(ForwardReply reply, WireWriter to)
    {
        to.I64(reply.Stream);
        to.I64(reply.Number);
        to.U8((byte)reply.Outcome);
        to.I64(reply.Term);
        to.Guid(reply.Leader);
    }

    private static void Write(ForwardReply reply, WireWriter to)
    {
        WriteFields(reply, to);
        if (reply.Batch is not { } batch) return;
        int bytes = batch.Codec.RepliesBytes;
        batch.Codec.WriteReplies(to.GetSpan(bytes)[..bytes]);
        to.Advance(bytes);
    }

    private static ForwardReply ReadForwardReply(ref WireReader from) => new(
        from.I64(), from.I64(), (ForwardOutcome)from.U8(), from.I64(), from.Guid(), null, from.Raw(from.Remaining));

    private static void Write(TermStart[]? starts, WireWriter to)
    {
        to.I32(starts?.Length ?? 0);
        if (starts is null) return;
        foreach (var start in starts)
        {
            to.I64(start.Term.Value);
            to.I64(start.First.Value);
        }
    }

    private static TermStart[]? ReadTerms(ref WireReader from)
    {
        int count = from.Count(16);
        if (count == 0) return null;
        var starts = new TermStart[count];
        for (int i = 0; i < count; i++) starts[i] = new TermStart(new Term(from.I64()), new Lsn(from.I64()));
        return starts;
    }

    private static void Write(Guid? node, WireWriter to) => to.Guid(node ?? Guid.Empty);

    private static Guid? ReadNode(ref WireReader from)
    {
        var node = from.Guid();
        return node == Guid.Empty ? null : node;
    }
}
