using Cluster.Storage;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>The open files of one restore plan. A page comes from the newest file that has it. Blocks; thread-safe.</summary>
internal sealed class PageChain : IDisposable
{
    private const int RequestsMax = 16;

    private readonly LtxFileReader[] _newestFirst;

    public PageChain(IEnumerable<LtxFileInfo> plan, Func<LtxFileInfo, LtxFileReader> open, CancellationToken cancellation)
    {
        var files = plan.Reverse().ToList();
        _newestFirst = new LtxFileReader[files.FindIndex(file => file.MinTxId == TxId.First) + 1];
        try
        {
            // Every query starts at page 1.
            InParallel(_newestFirst.Length, i => Reading(files[i], () => (_newestFirst[i] = open(files[i])).Find(1, cancellation)));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public LtxHeader Header => _newestFirst[0].Header;

    public long FetchedBytes => _newestFirst.Sum(file => file.FetchedBytes);

    public byte[] Read(uint number, CancellationToken cancellation)
    {
        if (number == Header.LockPage) return new byte[Header.PageSize];
        List<(LtxFileInfo File, Action Run)> requests = [];
        foreach (var reader in _newestFirst.TakeWhile(file => file.Header.PageSize == Header.PageSize))
        {
            IndexPlace place = default;
            Reading(reader.File, () => place = reader.Find(number, cancellation));
            if (place.Entry.Number != number)
            {
                if (!reader.IsConfirmed(place)) requests.Add((reader.File, () => reader.Confirm(place, cancellation)));
                continue;
            }

            byte[] page = [];
            requests.Add((reader.File, () => page = reader.Read(place.Entry, cancellation)));
            InParallel(requests.Count, i => Reading(requests[i].File, requests[i].Run));
            return page;
        }

        throw new SqliteRestoreException(SqliteRestoreProblem.Damaged, $"no file has page {number} of {Header.Commit}");
    }

    public void Dispose()
    {
        foreach (var file in _newestFirst) file?.Dispose();
    }

    private static void Reading(LtxFileInfo file, Action read)
    {
        try
        {
            read();
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            throw SqliteRestoreException.Damaged(file, error);
        }
    }

    private static void InParallel(int count, Action<int> run)
    {
        int taken = -1;
        var workers = Enumerable.Range(0, Math.Min(count, RequestsMax)).Select(_ => WorkerPool.Shared.RunAsync(Work));
        if (count == 1) run(0);
        else Task.WhenAll(workers).GetAwaiter().GetResult();

        void Work()
        {
            while (Interlocked.Increment(ref taken) is var next && next < count) run(next);
        }
    }
}
