using Cluster.Actors.PageLogs;
using Cluster.Server.PageLogHosting;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Finds the outcome of a call in the <see cref="Receipts"/> of the log.</summary>
internal static class LostReply
{
    private const int NotesPerRead = 64;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Null if the call has committed nothing, and never will.</summary>
    /// <param name="before">A head of the call's lease, from before it was sent.</param>
    /// <exception cref="SqlCallException">The outcome stays unknown.</exception>
    public static async Task<SqlReply?> FindAsync(
        PageLogFollower follower, PageLogHead before, Guid call, TimeSpan patience, CancellationToken aborted)
    {
        var log = follower.Log;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        limit.CancelAfter(patience);
        var (searched, isNamed, cause) = (before.Position, false, "the writer has not answered, and no other has taken over");
        while (!limit.IsCancellationRequested)
        {
            var changed = follower.Changed;
            try
            {
                var head = await log.ReadHeadAsync(limit.Token).ConfigureAwait(false);
                if (head.ClearedIn != before.ClearedIn) throw Unknown("the database was deleted");
                while (searched < head.Position)
                {
                    int count = (int)Math.Min(NotesPerRead, head.Position - searched);
                    var notes = await log.ReadNotesAsync(searched + 1, count, limit.Token).ConfigureAwait(false);
                    var after = await log.ReadHeadAsync(limit.Token).ConfigureAwait(false);

                    // A sync that was trimmed may have named it. Each entry of level 0 is one sync.
                    isNamed |= after.Levels[0].Start > searched || after.ClearedIn != before.ClearedIn;
                    foreach (byte[]? note in notes)
                    {
                        searched++;
                        if (note is null || Receipts.Find(note, call) is not { } receipt) continue;
                        if (!receipt.Reply.IsEmpty) return new SqlReply(receipt.Reply, searched);
                        isNamed = true;
                    }
                }

                if (head.Generation != before.Generation || head.Holder == Guid.Empty)
                    return isNamed ? throw Unknown("the writer has changed, and the log does not have its reply") : null;
            }
            catch (Exception e) when (e is PageLogException or OperationCanceledException)
            {
                if (e is PageLogException) cause = e.Message;
                changed = Task.Delay(RetryPause, limit.Token);
            }

            await changed.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        throw Unknown(cause);
    }

    private static SqlCallException Unknown(string cause) => new(SqlCallException.Unknown, $"the request may have committed: {cause}");
}
