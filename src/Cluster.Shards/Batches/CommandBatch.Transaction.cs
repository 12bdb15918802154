using System.Buffers.Binary;

namespace Cluster.Actors.Shards;

// Building a transaction: see TransactionReader for its bytes.
public sealed partial class CommandBatch
{
    /// <summary>
    /// Begins a <see cref="CommandKind.Transaction"/>. Then follow that many <see cref="AddWatch"/> and one <see cref="EndTransaction"/>,
    /// before the next command begins.
    /// </summary>
    public int BeginTransaction(int watches, bool writes)
    {
        ref var command = ref NewCommand(CommandKind.Transaction, writes ? CommandFlags.None : CommandFlags.ReadsOnly);
        command.ValueLength = TransactionReader.HeaderBytes;
        BinaryPrimitives.WriteInt32LittleEndian(_arguments.Reserve(TransactionReader.HeaderBytes), watches);
        return Count - 1;
    }

    public void AddWatch(ReadOnlySpan<byte> key, WatchToken token)
    {
        if (Database != 0) BinaryPrimitives.WriteInt32LittleEndian(_arguments.Reserve(sizeof(int)), -Database);
        var header = _arguments.Reserve(TransactionReader.WatchBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, key.Length);
        token.Write(header[4..]);
        _arguments.Append(key);
        _commands[Count - 1].ValueLength = _arguments.Length - _commands[Count - 1].KeyOffset;
    }

    /// <param name="commands">The transaction's commands, or null. The caller keeps ownership.</param>
    public void EndTransaction(CommandBatch? commands)
    {
        var none = commands is null ? Rent() : null;
        var nested = commands ?? none!;
        int length = nested.EncodedCommandsBytes;
        nested.WriteCommands(_arguments.Reserve(length));
        _commands[Count - 1].ValueLength += length;
        none?.Release();
    }

    /// <summary>The command's integer, or the sum of those in a transaction's reply.</summary>
    public long SumOf(int index)
    {
        if (ReplyTo(index).Kind != ReplyKind.Array) return ReplyTo(index).Integer;
        var replies = ReplyBytes(index);
        long sum = 0;
        for (int i = BinaryPrimitives.ReadInt32LittleEndian(replies) - 1; i >= 0; i--)
        {
            var header = replies.Slice(RepliesHeadBytes(i), ReplyHeaderBytes);
            if ((ReplyKind)header[0] == ReplyKind.Integer) sum += BinaryPrimitives.ReadInt64LittleEndian(header[8..]);
        }

        return sum;
    }

    /// <summary>
    /// A reply made of the replies of a transaction's commands; the caller fills the span with what their <see cref="WriteReplies"/> gives.
    /// </summary>
    internal Span<byte> SetArray(int index, int length)
    {
        var span = SetBulk(index, length);
        ReplyAt(index).Kind = ReplyKind.Array;
        return span;
    }

    /// <summary>Fills an empty batch with the commands of a transaction. Throws <see cref="CommandFormatException"/>.</summary>
    internal void ReadTransaction(int index, CommandBatch commands)
    {
        var reader = new TransactionReader(Value(index));
        while (reader.NextWatch())
        {
        }

        commands.ReadCommands(reader.Commands);
        if (commands.HasStamp) throw new CommandFormatException("the commands of a transaction have a stamp of their own");
    }
}
