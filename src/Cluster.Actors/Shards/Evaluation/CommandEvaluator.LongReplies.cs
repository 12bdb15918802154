using System.Buffers.Binary;
using Cluster.Storage;
using Cluster.Storage.Sessions;

namespace Cluster.Actors.Shards;

// Replies that a stamp cannot hold (C20). A session keeps all replies of a batch or none. So in a batch in which a data command writes,
// every record puts its long replies in a page. That page is never later in the log than the stamp that refers to it.
internal sealed partial class CommandEvaluator
{
    /// <summary>Of the batch in evaluation, once it is known.</summary>
    private bool? _hasDataWrite;

    public LongReplies RecentReplies { get; } = new();

    private static bool HasDataWrite(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            if (!batch[i].IsWrite || batch.IsRefused(i)) continue;
            if (batch[i].Kind == CommandKind.Call || (batch[i].Kind == CommandKind.Transaction && HasCall(batch, i))) return true;
        }

        return false;
    }

    private static bool HasCall(CommandBatch batch, int transaction)
    {
        var commands = CommandBatch.Rent();
        try
        {
            ReadCommands(batch, transaction, commands);
            for (int i = 0; i < commands.Count; i++)
                if (commands[i].Kind == CommandKind.Call) return true;
            return false;
        }
        catch (CommandFormatException)
        {
            return false; // It gets its error when it is evaluated.
        }
        finally
        {
            commands.Release();
        }
    }

    /// <summary>Replaces the encoded replies by a reference to a page, unless they are too long even for that.</summary>
    /// <param name="writes">Those of the command's record, which take the page. Without them it gets a record of its own first.</param>
    private void MoveRepliesToPage(CommandBatch batch, int index, StagedWrites? writes)
    {
        if (batch.ReplyBytes(index).Length > LongReplies.BytesMax || (writes is null && !(_hasDataWrite ??= HasDataWrite(batch)))) return;
        var lsn = _store.LastLsn.Next;
        EncodeReplies(batch, index, LongReplies.BytesMax);
        if (_items.Length > LongReplies.BytesMax || !TryPutReplies(lsn, writes))
        {
            EncodeReplies(batch, index);
            return;
        }

        RecentReplies.Add(lsn);
        _items.Reset();
        ReplyItems.WriteReference(_items, lsn);
    }

    private bool TryPutReplies(Lsn lsn, StagedWrites? writes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_items.Reserve(sizeof(long)), lsn.Value);
        var key = LongReplies.KeyOf(lsn);
        if (writes is null) return _store.AppendPut(_term, _store.Stamp(_clock), session: default, key.Span, _items.Written).Appended;
        if (!writes.HasRoom(_items.Length)) return false;
        writes.Put(key.Span, _items.Written);
        return true;
    }

    /// <summary>After the first quarter of a sequence's bytes, the rest suffices for a reference in each remaining record.</summary>
    private bool FitsStamp(CommandBatch batch) =>
        _items.Length <= (batch.RecordedBytes < SessionLimits.SequenceBytesMax / 4 ? SessionLimits.ReplyBytesMax : 10);
}
