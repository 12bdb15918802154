using Cluster.Shards.Batches;

namespace Cluster.Shards.PageLogs;

/// <summary>
/// The right to change a page log. It has no duration: it ends when the next one is committed. Thread-safe.
/// Invariants:
///   I1 a change commits only if the stored head is the one that this lease wrote last;
///   I2 a change is repeated until the stored head shows its outcome, so it takes effect at most once;
///   I3 after a change whose outcome stays unknown the lease attempts no other;
///   I4 a refusal ends a change at once, so that it holds up no confirmation. Its outcome is certain only if every attempt was refused.
/// </summary>
internal sealed class PageLogLease(PageLog log, WatchedValue stored, CancellationToken lifetime) : IDisposable
{
    private static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(10);
    private const int RetryStepsMax = 25;
    private const int DispenseAfterMillis = 30_000;

    private readonly SemaphoreSlim _gate = new(1);
    private readonly byte[] _key = PageLogFormat.HeadKey(log.Name);
    private volatile PageLogHead _head = PageLogFormat.ReadHead(stored.Value);
    private volatile string? _problem;
    private WatchToken _token = stored.Token;
    private bool _ended;

    /// <summary>An attempt of the change under way has not been refused.</summary>
    private bool _mayHaveCommitted;

    public PageLogHead Head => _head;

    /// <summary>Why the change under way is being repeated.</summary>
    public string? Problem => _problem;

    /// <param name="change">Adds the changes of other keys to the list and returns the new head.</param>
    public async Task CommitAsync(Func<PageLogHead, List<KeyChange>, PageLogHead> change)
    {
        await _gate.WaitAsync(lifetime).ConfigureAwait(false);
        try
        {
            _mayHaveCommitted = false;
            if (_ended) throw Lost();
            var changes = new List<KeyChange>();
            var next = change(_head, changes) with { Revision = _head.Revision + 1 };
            changes.Add(new KeyChange(_key, PageLogFormat.Write(next)));
            _ended = true; // I3
            await RepeatAsync(next, changes).ConfigureAwait(false);
            (_head, _ended) = (next, next.Holder == Guid.Empty);
        }
        catch (PageLogException e) when (e is { Problem: PageLogProblem.Refused, HadNoEffect: true })
        {
            _ended = false;
            throw;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Returns when a quorum has shown that the lease still held after this call began. It writes nothing.</summary>
    /// <param name="isForWrite">
    /// For a write that has changed nothing. Deleting a key that never exists keeps the shard's leader from relying on its clock (G16).
    /// </param>
    public async Task ConfirmAsync(bool isForWrite)
    {
        List<KeyChange> changes = isForWrite ? [new(PageLogFormat.NoteKey(log.Name, 0), null)] : [];
        await _gate.WaitAsync(lifetime).ConfigureAwait(false);
        try
        {
            if (_ended) throw Lost();
            await RepeatAsync(_head, changes).ConfigureAwait(false);
        }
        finally
        {
            _gate.Release();
        }
    }

    public void Dispose() => _gate.Dispose();

    private async Task RepeatAsync(PageLogHead next, List<KeyChange> changes)
    {
        long start = Environment.TickCount64;
        for (int attempt = 0; !await TryCommitAsync(next, changes).ConfigureAwait(false); attempt++)
        {
            if (Environment.TickCount64 - start > DispenseAfterMillis) changes.RemoveAll(static change => change.IsDispensable);
            await Task.Delay(RetryStep * Math.Min(attempt, RetryStepsMax), lifetime).ConfigureAwait(false);
        }

        _problem = null;
    }

    private async Task<bool> TryCommitAsync(PageLogHead next, List<KeyChange> changes)
    {
        try
        {
            var found = await log.Keys.ExchangeAsync(_key, _token, changes).WaitAsync(lifetime).ConfigureAwait(false);
            _mayHaveCommitted |= !found.WasRefused;
            var head = PageLogFormat.ReadHead(found.Value);
            if (!head.IsSameRevision(next) && !head.IsSameRevision(_head)) throw Lost(); // I1
            _token = found.Token;
            return head.IsSameRevision(next);
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.Unavailable)
        {
            (_problem, _mayHaveCommitted) = (e.Message, true);
            return false;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.Refused)
        {
            _problem = null;
            throw new PageLogException(e.Problem, e.Message) { HadNoEffect = !_mayHaveCommitted }; // I4
        }
    }

    private PageLogException Lost() =>
        new(PageLogProblem.LeaseLost, $"generation {_head.Generation} of {log.Name} has ended") { HadNoEffect = !_mayHaveCommitted };
}
