using Cluster.Platform.Threading;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Backups;

/// <summary>The open files of one restore plan. A page comes from the newest file that has it. Blocks; thread-safe.</summary>
internal sealed class PageChain : IDisposable
{
    private const int RequestsMax = 16;

    private readonly BackupFiles _open;
    private readonly LtxFileReader[] _newestFirst;

    public PageChain(IEnumerable<LtxFileInfo> plan, BackupFiles open, bool mayShare, CancellationToken cancellation)
    {
        _open = open;
        var files = plan.Reverse().ToList();
        _newestFirst = new LtxFileReader[files.FindIndex(file => file.MinTxId == TxId.First) + 1];
        try
        {
            // Every query starts at page 1.
            InParallel(_newestFirst.Length, i => Reading(
                files[i], () => (_newestFirst[i] = open.Open(files[i], mayShare, cancellation)).Find(1, cancellation)));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public LtxHeader Header => _newestFirst[0].Header;

    /// <summary>Oldest first.</summary>
    public IEnumerable<LtxFileInfo> Files => _newestFirst.Select(reader => reader.File).Reverse();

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

            // A reader's own entries in the cache have no negative ids.
            byte[]? page = _open.Cache.Find<byte[]>(reader, -number);
            if (page is null) requests.Add((reader.File, () => page = reader.Read(place.Entry, cancellation)));
            InParallel(requests.Count, i => Reading(requests[i].File, requests[i].Run));
            return _open.Follows ? _open.Cache.Put(reader, -number, page!, page!.Length) : page!;
        }

        throw new SqliteRestoreException(SqliteRestoreProblem.Damaged, $"no file has page {number} of {Header.Commit}");
    }

    public void Dispose()
    {
        foreach (var reader in _newestFirst.OfType<LtxFileReader>()) _open.Close(reader);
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
