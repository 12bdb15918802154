using Cluster.Server.PageLogHosting;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Finds the outcome of a call in the <see cref="Receipts"/> of the log.
/// Invariant: a missing name counts only in a head that was read after the lease had ended, or after the writer had settled the call.
/// </summary>
internal static class LostReply
{
    private const int NotesPerRead = 64;
    private static readonly TimeSpan ReadPause = TimeSpan.FromMilliseconds(50), SettlePause = TimeSpan.FromMilliseconds(250);

    /// <summary>Null if the call has committed nothing, and never will.</summary>
    /// <param name="before">A head of the call's lease, from before it was sent.</param>
    /// <param name="settle">Asks the writer to settle the call, or throws <see cref="SqlCallException"/>.</param>
    /// <exception cref="SqlCallException">The outcome stays unknown.</exception>
    public static async Task<SqlReply?> FindAsync(
        PageLogFollower follower, PageLogHead before, Guid call, Func<CancellationToken, Task> settle, TimeSpan patience,
        CancellationToken aborted)
    {
        var log = follower.Log;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        limit.CancelAfter(patience);
        var (searched, isNamed, cause) = (before.Position, false, "the writer has not answered, and no other has taken over");
        Task? settling = null;
        try
        {
            while (!limit.IsCancellationRequested)
            {
                var changed = follower.Changed;
                bool isSettled = settling is { IsCompletedSuccessfully: true };
                try
                {
                    var head = await log.ReadHeadAsync(limit.Token).ConfigureAwait(false);
                    if (await SearchAsync(head).ConfigureAwait(false) is { } reply) return reply;
                    if (head.Generation != before.Generation || head.Holder == Guid.Empty)
                        return isNamed ? throw Unknown("the writer has changed, and the log does not have its reply") : null;
                    if (isSettled) return isNamed ? throw Unknown("its reply was lost, and the log does not have it") : null;
                    settling ??= RepeatAsync(settle, limit.Token);
                    changed = Task.WhenAny(changed, settling);
                }
                catch (Exception e) when (e is PageLogException or OperationCanceledException)
                {
                    if (e is PageLogException) cause = e.Message;
                    changed = Task.Delay(ReadPause, limit.Token);
                }

                await changed.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (settling is { IsFaulted: true }) await settling.ConfigureAwait(false);
            }
        }
        finally
        {
            await limit.CancelAsync().ConfigureAwait(false);
            if (settling is not null) await settling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        throw Unknown(cause);

        async Task<SqlReply?> SearchAsync(PageLogHead head)
        {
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

            return null;
        }
    }

    private static async Task RepeatAsync(Func<CancellationToken, Task> settle, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await settle(cancellation).ConfigureAwait(false);
                return;
            }
            catch (SqlCallException)
            {
                // The link is still down, the writer is too old, or its lease is ending.
                await Task.Delay(SettlePause, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static SqlCallException Unknown(string cause) => new(SqlCallException.Unknown, $"the request may have committed: {cause}");
}
