namespace Cluster.Actors.Shards;

// Disk readers write into a stand-in batch, so the real one can complete at any time. No reply is copied.
public sealed partial class CommandBatch
{
    /// <summary>Moves the replies to a new batch with the same commands. Only unanswered commands have their arguments there.</summary>
    internal CommandBatch LendReplies()
    {
        var standIn = Rent();
        for (int i = 0; i < Count; i++)
        {
            if (IsAnswered(i)) standIn.Add(_commands[i].Kind);
            else standIn.AddCopy(this, i);
        }

        SwapReplies(standIn);
        return standIn;
    }

    /// <summary>Ends <see cref="LendReplies"/> and releases the stand-in.</summary>
    internal void ReclaimReplies(CommandBatch standIn)
    {
        SwapReplies(standIn);
        standIn.Release();
    }

    private void SwapReplies(CommandBatch other)
    {
        (_replies, other._replies) = (other._replies, _replies);
        (_replyBytes, other._replyBytes) = (other._replyBytes, _replyBytes);
    }
}
