using Cluster.Shards.Batches.Routing;

namespace Cluster.Shards.Batches;

/// <summary>
/// The last commands of a <see cref="CommandBatch"/>, if the shard has left them for later: because the replies are too large, or because
/// their keys have moved. They are sent again in a batch of their own.
/// </summary>
internal readonly struct BatchDeferral(CommandBatch batch)
{
    /// <summary>Whether the shard defers all later batches of the same chain. Valid once the batch is complete.</summary>
    public bool EndsChain => batch.Allowance.IsPresent && (Replies.HasDeferred || Replies.Length >= batch.Allowance.Bytes);

    private BatchReplies Replies => batch.Replies;

    /// <summary>Defers that command and all later ones.</summary>
    public void Begin(int index)
    {
        for (int i = index; i < batch.Count; i++) Replies[i] = new Reply { Kind = ReplyKind.Deferred, Integer = ResumeMark.In(batch, i) };
    }

    public void Refuse(ReadOnlySpan<byte> error)
    {
        for (int i = 0; i < batch.Count; i++)
            if (Replies.IsDeferred(i)) Replies.SetError(i, error);
    }

    /// <summary>A new batch of the deferred commands, in a chain of its own. The caller releases it.</summary>
    public CommandBatch Copy()
    {
        var rest = CommandBatch.Rent();
        rest.ReadOnly = batch.ReadOnly;
        rest.NoTouch = batch.NoTouch;
        rest.Client = batch.Client;
        rest.MaxStalenessMicros = batch.MaxStalenessMicros;
        rest.Policy = batch.Policy;
        rest.Session = batch.Session;
        rest.Allowance = ReplyAllowance.Of(ReplyAllowance.NewChain(), ReplyAllowance.BytesMax);
        for (int i = 0; i < batch.Count; i++)
        {
            if (!Replies.IsDeferred(i)) continue;
            ref readonly var command = ref batch[i];
            rest.Database = command.Database;
            if (Replies[i].Integer == 0) rest.Add(command.Kind, batch.Key(i), batch.Value(i), command.Flags);
            else rest.Arguments.AddWithNumber(command.Kind, batch.Key(i), Replies[i].Integer, flags: command.Flags);
        }

        return rest;
    }

    /// <summary>Takes the replies of a batch from <see cref="Copy"/>. The replies before them are dropped.</summary>
    public void AdoptReplies(CommandBatch rest) => Replies.Adopt(rest.Replies);

    /// <summary>
    /// On the client's node. A connection keeps the order of its batches, and resubmits moved commands like other deferred ones. For any
    /// other owner they are rerouted here, and then it returns true.
    /// </summary>
    public bool TryReroute()
    {
        int first = 0;
        while (!Replies.IsDeferred(first)) first++;
        batch.Router!.NoteSealed(batch.Shard);
        if (batch.Allowance.IsPresent || batch.Owner is CombinedBatch)
        {
            Begin(first);
            return false;
        }

        new Rerouting(batch.Router, batch).Begin(first);
        return true;
    }
}
