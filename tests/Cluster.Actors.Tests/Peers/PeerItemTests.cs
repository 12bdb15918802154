using Cluster.Actors.Peers;
using Cluster.Replication;
using Cluster.Replication.Rounds;
using Cluster.Shards.Batches;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Wire;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Records;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed class PeerItemTests
{
    [Fact]
    public void Every_field_of_every_message_survives_the_wire()
    {
        foreach (var message in Samples(new Random(1)))
        {
            var (kind, bytes) = Encode(message);
            var back = PeerItem.Read(kind, bytes);
            Assert.Equal(message.GetType(), back.GetType());
            var (kindAgain, bytesAgain) = Encode(back);
            Assert.Equal(kind, kindAgain);
            // A forwarded reply is written from its batch and read as bytes, so only its fields can be compared.
            if (message is not ForwardReply) Assert.Equal(bytes, bytesAgain);
            switch (message, back)
            {
                case (Pull a, Pull b): Assert.Equal(a, b); break;
                case (IRepairMessage a and not RepairReply, IRepairMessage b): Assert.Equal(a, b); break;
                case (RepairReply a, RepairReply b):
                    Assert.Equal(a.Answer with { Copies = default }, b.Answer with { Copies = default });
                    Assert.Equal(a.Answer.Copies.ToArray(), b.Answer.Copies.ToArray());
                    break;
                case (Ack or ReadQuestion or ReadAnswer, _): Assert.Equal(message, back); break;
                case (VoteRequest a, VoteRequest b): Assert.Equal(a, b); break;
                case (VoteReply a, VoteReply b): Assert.Equal(a, b); break;
                case (ReplicaStatusMessage a, ReplicaStatusMessage b):
                    Assert.Equal((a.State, a.Applied, a.Durable), (b.State, b.Applied, b.Durable));
                    Assert.Equal((a.IsDiskFull, a.IsClockWrong, a.LacksHeadroom), (b.IsDiskFull, b.IsClockWrong, b.LacksHeadroom));
                    break;
                case (SnapshotRequest a, SnapshotRequest b):
                    Assert.Equal(
                        (a.Stream, a.Snapshot, a.Position, a.ReceivedBytes, a.Commit),
                        (b.Stream, b.Snapshot, b.Position, b.ReceivedBytes, b.Commit));
                    break;
                case (SnapshotAnswer a, SnapshotAnswer b):
                    Assert.Equal((a.Stream, a.Outcome, a.Chunk?.Length), (b.Stream, b.Outcome, b.Chunk?.Length));
                    break;
                case (NotAMemberMessage a, NotAMemberMessage b): Assert.Equal((a.ConfigurationLsn, a.LastIncarnation),
                    (b.ConfigurationLsn, b.LastIncarnation)); break;
                case (LeaderNotice a, LeaderNotice b): Assert.Equal(a, b); break;
                case (PullAnswerMessage a, PullAnswerMessage b):
                    Assert.Equal(a.Answer.TermStarts, b.Answer.TermStarts);
                    Assert.Equal(a.Answer.Timeline, b.Answer.Timeline);
                    Assert.Equal(
                        a.Answer with { TermStarts = null, Timeline = null }, b.Answer with { TermStarts = null, Timeline = null });
                    if (a.Bytes is RecordByReference from && b.Bytes is RecordByReference to)
                    {
                        Assert.Equal((from.Stamp, from.Offset, from.ValueLength), (to.Stamp, to.Offset, to.ValueLength));
                        Assert.Equal(from.Head.ToArray(), to.Head.ToArray());
                        break;
                    }

                    Assert.Equal(((ReceivedBytes)a.Bytes!).Bytes.ToArray(), ((ReceivedBytes)b.Bytes!).Bytes.ToArray());
                    break;
                case (ForwardReply a, ForwardReply b):
                    Assert.Equal((a.Stream, a.Number, a.Outcome, a.Term, a.Leader), (b.Stream, b.Number, b.Outcome, b.Term, b.Leader));
                    break;
            }

            message.Release();
            back.Release();
        }
    }

    [Fact]
    public void A_reply_that_defers_the_next_pull_adds_16_to_its_outcome()
    {
        var (kind, bytes) = Encode(new PullAnswerMessage(new PullAnswer { DefersPull = true }, bytes: null));

        Assert.Equal(16, bytes[2 * sizeof(long)]);
        Assert.True(((PullAnswerMessage)PeerItem.Read(kind, bytes)).Answer is { DefersPull: true, Outcome: PullOutcome.Records });
    }

    internal static (PeerItemKind Kind, byte[] Bytes) Encode(IShardMessage message)
    {
        using var writer = new WireWriter(16);
        var kind = PeerItem.Write(message, writer);
        Assert.True(writer.Length <= PeerItem.BytesOf(message), $"{kind} takes {writer.Length}, {PeerItem.BytesOf(message)} were foreseen");
        return (kind, writer.ToArray());
    }

    internal static IEnumerable<IShardMessage> Samples(Random random)
    {
        long Number() => random.NextInt64(1, long.MaxValue);
        Lsn Position() => new(Number());
        Term Epoch() => new(Number());
        var starts = new[] { new TermStart(Epoch(), Position()), new TermStart(Epoch(), Position()) };
        var records = new byte[random.Next(1, 300)];
        random.NextBytes(records);
        yield return new Pull
        {
            Number = Number(), Term = Epoch(), Incarnation = Number(), After = Position(), AfterTerm = Epoch(), MaxBytes = random.Next(),
                WaitMicros = Number(),
            Applied = Position(), Durable = Position(), DurableTerm = Epoch(), Echo = Number(), PartOffset = random.Next(),
            PartTerm = Epoch(),
        };
        yield return new PullAnswerMessage(
            new PullAnswer
            {
                Number = Number(), Term = Epoch(), Outcome = PullOutcome.Diverged, After = Position(), Last = Position(),
                    TermStarts = starts, Commit = Position(),
                Oldest = Position(), SentAt = Number(), PartOffset = random.Next(), PartLength = random.Next(), PartTotal = random.Next(),
                PartTerm = Epoch(),
                Timeline = starts, Head = Position(), LeaderHint = Guid.NewGuid(), DigestLsn = Position(), Digest = (ulong)Number(),
            },
            new ReceivedBytes(records));
        yield return new Ack
        {
            Term = Epoch(),
            Incarnation = Number(),
            Durable = Position(),
            DurableTerm = Epoch(),
            Applied = Position(),
            Echo = Number()
        };
        yield return new VoteRequest
        {
            PreVote = true, Term = Epoch(), Incarnation = Number(), LastLsn = Position(), LastTerm = Epoch(), Round = Number(),
                TransferFrom = Epoch(),
        };
        yield return new VoteReply { PreVote = true, Term = Epoch(), Incarnation = Number(), Round = Number(), Granted = true };
        yield return new LeaderNotice { Term = Epoch(), SentAt = Number(), Resigned = true };
        yield return new ReadQuestion((ulong)Number(), Number());
        yield return new ReadAnswer((ulong)Number(), Number(), Epoch(), Number());
        yield return new ForwardRequest(Number(), Number(), Number(), Commands());
        yield return new NotAMemberMessage(Number(), Number());
        yield return new ReplicaStatusMessage(ShardState.Leading, Number(), Number(), Number(), Number()) { IsDiskFull = true };
        yield return new ReplicaStatusMessage(ShardState.Fenced, Number(), Number(), Number(), Number()) { IsClockWrong = true };
        yield return new ReplicaStatusMessage(ShardState.Replicating, Number(), Number(), Number(), Number()) { LacksHeadroom = true };
        yield return new SnapshotRequest(
            Number(), Guid.NewGuid(), new Cluster.Storage.Snapshots.SnapshotPosition(random.Next(), Number()), Number(), Number());
        yield return new SnapshotAnswer(Number(), SnapshotOutcome.Chunk, new ReceivedBytes(records));
        yield return new SnapshotAnswer(Number(), SnapshotOutcome.Gone);
        var query = new RepairQuery(RepairQueryKind.Operations, new Lsn(Number()), new Lsn(Number()), 4096);
        yield return new RepairRequest(query);
        yield return new RepairReply(new RepairAnswer(query, new Lsn(Number()), new Lsn(Number()), records));
        yield return new RecordWanted();
        yield return new ReleaseWanted(new Lsn(66));
        var stamp = new SessionStamp(Guid.NewGuid(), Number());
        yield return new ArgumentsAhead(stamp, records);
        yield return new ArgumentsHeld(stamp);
        var named = Commands();
        named.Stamp = stamp;
        yield return new ForwardRequest(Number(), Number(), Number(), named, withoutArguments: true);
        foreach (bool isAhead in (bool[])[true, false])
        {
            var placed = Commands();
            placed.Stamp = stamp;
            yield return new ForwardRequest(Number(), Number(), Number(), placed, isAhead) { Lane = 7, Place = new(63, isAhead) };
        }

        yield return new PullAnswerMessage(
            new PullAnswer { Number = Number(), Term = Epoch() }, new RecordByReference(new byte[40], stamp, 5, 100));
        yield return new ForwardReply(Number(), Number(), ForwardOutcome.Answered, Number(), Guid.NewGuid(), null, records);
    }

    private static CommandBatch Commands()
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Get, "a key"u8);
        batch.Add(CommandKind.Set, "another"u8, "its value"u8, CommandFlags.IfAbsent);
        return batch;
    }
}
