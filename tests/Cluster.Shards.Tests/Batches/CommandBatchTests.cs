using System.Text;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Wire;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Batches;

public sealed class CommandBatchTests
{
    [Fact]
    public void A_batch_survives_encoding_and_decoding()
    {
        var batch = CommandBatch.Rent();
        batch.ReadOnly = true;
        batch.Policy = WritePolicy.AckN(2);
        batch.Add(CommandKind.Get, "a"u8);
        batch.Add(CommandKind.Set, "key"u8, "value"u8, CommandFlags.IfAbsent);
        batch.Arguments.AddSetMany();
        batch.Arguments.AddPair("x"u8, "1"u8);
        batch.Arguments.AddPair("yy"u8, ""u8);
        batch.Add(CommandKind.Count);

        var copy = Copy(batch);

        Assert.Equal(4, copy.Count);
        Assert.True(copy.ReadOnly);
        Assert.True(copy.HasWrite);
        Assert.Equal(WritePolicy.AckN(2), copy.Policy);
        Assert.Equal("a", Text(copy.Key(0)));
        Assert.Equal(("key", "value"), (Text(copy.Key(1)), Text(copy.Value(1))));
        Assert.Equal(CommandFlags.IfAbsent, copy[1].Flags);
        var pairs = copy.Arguments.Pairs(2);
        Assert.True(pairs.Next());
        Assert.Equal(("x", "1"), (Text(pairs.Key), Text(pairs.Value)));
        Assert.True(pairs.Next());
        Assert.Equal(("yy", ""), (Text(pairs.Key), Text(pairs.Value)));
        Assert.False(pairs.Next());
        Assert.Equal(CommandKind.Count, copy[3].Kind);
    }

    [Fact]
    public void A_session_stamp_survives_encoding_and_a_malformed_one_is_rejected()
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "key"u8, "value"u8);
        Assert.False(Copy(batch).Stamp.IsPresent);
        var session = Cluster.Storage.Sessions.SessionId.Create(birth: 1_000, random: 7);
        batch.Stamp = new SessionStamp(session, 3);
        var copy = Copy(batch);
        Assert.Equal((batch.Stamp, false, false, false), (copy.Stamp, copy.Attempt.MayBeAppended, copy.Attempt.IsExplicit, copy.ReadOnly));
        batch.Attempt.MayBeAppended = true;
        copy = Copy(batch);
        Assert.Equal((batch.Stamp, true, false), (copy.Stamp, copy.Attempt.MayBeAppended, copy.Attempt.IsExplicit));
        batch.Attempt.NameWrite(new NamedWrite(session, long.MaxValue));
        copy = Copy(batch);
        Assert.Equal((session, long.MaxValue, true), (copy.Stamp.Id, copy.Stamp.Sequence, copy.Attempt.IsExplicit));
        Assert.Equal(("key", "value"), (Text(copy.Key(0)), Text(copy.Value(0))));
        copy.Release();
        Assert.False(CommandBatch.Rent().Stamp.IsPresent);

        // Flags without a stamp, an unknown flag, an empty session id, sequence 0, and a truncated stamp.
        var good = new byte[batch.Codec.CommandsBytes];
        batch.Codec.WriteCommands(good);
        Assert.Throws<CommandFormatException>(() => Read(good, b => b[0] = 4));
        Assert.Throws<CommandFormatException>(() => Read(good, b => b[0] |= 16));
        Assert.Throws<CommandFormatException>(() => Read(good, b => b.AsSpan(8, 16).Clear()));
        Assert.Throws<CommandFormatException>(() => Read(good, b => b.AsSpan(24, 8).Clear()));
        Assert.Throws<CommandFormatException>(() => CommandBatch.Rent().Codec.ReadCommands(good.AsSpan(0, 31)));

        static void Read(byte[] bytes, Action<byte[]> change)
        {
            byte[] changed = [.. bytes];
            change(changed);
            CommandBatch.Rent().Codec.ReadCommands(changed);
        }
    }

    [Fact]
    public void Replies_survive_encoding_and_decoding()
    {
        var batch = CommandBatch.Rent();
        for (int i = 0; i < 6; i++) batch.Add(CommandKind.Get, "k"u8);
        var there = Copy(batch);
        there.Replies.SetError(5, "TRYAGAIN later"u8);
        there.Replies.SetBulk(0, "value"u8);
        there.Replies.SetNil(1);
        there.Replies.SetInteger(2, -7);
        there.Replies.SetOk(3);
        there.Replies.SetBulk(4, ""u8);
        var bytes = new byte[there.Codec.RepliesBytes];
        there.Codec.WriteReplies(bytes);

        batch.Codec.ReadReplies(bytes);

        Assert.Equal("value", Text(batch.ReplyBytes(0)));
        Assert.Equal(ReplyKind.Nil, batch.ReplyTo(1).Kind);
        Assert.Equal(-7, batch.ReplyTo(2).Integer);
        Assert.Equal(ReplyKind.Ok, batch.ReplyTo(3).Kind);
        Assert.Equal((ReplyKind.Bulk, 0), (batch.ReplyTo(4).Kind, batch.ReplyTo(4).Length));
        Assert.Equal("TRYAGAIN later", Text(batch.ReplyBytes(5)));
    }

    [Fact]
    public void A_damaged_batch_throws_only_a_format_exception()
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "key"u8, "value"u8);
        batch.Arguments.AddSetMany();
        batch.Arguments.AddPair("x"u8, "1"u8);
        var good = new byte[batch.Codec.CommandsBytes];
        batch.Codec.WriteCommands(good);
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(5_000); round++)
        {
            var bad = (byte[])good.Clone();
            for (int flips = random.Next(1, 4); flips > 0; flips--) bad[random.Next(bad.Length)] = (byte)random.Next(256);
            var reader = CommandBatch.Rent();
            try
            {
                reader.Codec.ReadCommands(bad.AsSpan(0, random.Next(bad.Length + 1)));
            }
            catch (CommandFormatException)
            {
            }

            reader.Release();
        }
    }

    [Fact]
    public void A_batch_that_a_link_still_reads_does_not_return_to_the_pool()
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Get, "kept"u8);
        batch.Retain();
        batch.Release();

        Assert.Equal("kept", Text(batch.Key(0)));

        batch.Release();
        Assert.Throws<InvalidOperationException>(batch.Retain);
    }

    private static CommandBatch Copy(CommandBatch batch)
    {
        var bytes = new byte[batch.Codec.CommandsBytes];
        batch.Codec.WriteCommands(bytes);
        var copy = CommandBatch.Rent();
        copy.Codec.ReadCommands(bytes);
        return copy;
    }

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.ASCII.GetString(bytes);

    [Fact]
    [Trait("Guarantee", "G32")]
    public void A_named_write_that_no_shard_accepts_has_an_unknown_outcome()
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "k"u8, "v"u8);
        batch.Attempt.NameWrite(new NamedWrite(Guid.NewGuid(), 1));
        batch.RefuseUnanswered("TRYAGAIN the queue is full"u8);
        Assert.StartsWith("UNKNOWN ", System.Text.Encoding.ASCII.GetString(batch.ReplyBytes(0)), StringComparison.Ordinal);
        batch.Release();
    }
}
