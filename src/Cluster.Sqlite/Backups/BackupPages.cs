using System.Buffers.Binary;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Backups;

/// <summary>
/// The pages of one state of a replica. Blocks; thread-safe.
/// The state never changes: files that are gone or damaged are replaced only by others that end at the same TXID of the same history.
/// </summary>
internal sealed class BackupPages : IDisposable
{
    private const int AttemptsMax = 5;

    private readonly BackupFiles _files;
    private readonly Lock _planning = new();
    private volatile PageChain _chain;
    private int _users = 1;

    public BackupPages(BackupFiles files, SqliteRestorePlan plan, uint version, CancellationToken cancellation)
    {
        (_files, Plan, Version) = (files, plan, version);
        if (Plan.Files.Count == 0)
            throw new SqliteRestoreException(SqliteRestoreProblem.NotAvailable, "a replica of Litestream 0.3 has no index; restore it");
        try
        {
            _chain = new PageChain(Plan.Files, files, mayShare: true, cancellation);
        }
        catch (Exception error) when (MayHaveDetour(error))
        {
            _chain = OpenDetour([error], cancellation);
        }

        try
        {
            // SQLite reads this page when it connects, and would report a failure without its cause.
            if (Header.Commit > 0) Read(1, cancellation);
        }
        catch
        {
            _chain.Dispose();
            throw;
        }
    }

    public SqliteRestorePlan Plan { get; }

    /// <summary>Numbers the states of one backup.</summary>
    public uint Version { get; }

    public LtxHeader Header => _chain.Header;

    /// <summary>Those of the plan, or of a detour.</summary>
    public IEnumerable<LtxFileInfo> Files => _chain.Files;

    /// <summary>An application's store must not continue on the context of the thread that waits here.</summary>
    public static T Wait<T>(Func<Task<T>> call) => Task.Run(call).GetAwaiter().GetResult();

    /// <summary>Adds a user, while another one exists. Each disposes the state once, and the last closes it.</summary>
    public BackupPages Share()
    {
        Interlocked.Increment(ref _users);
        return this;
    }

    /// <summary>The database file for SQLite. False if it ends before the buffer does. The rest is then zero.</summary>
    public bool Read(long offset, Span<byte> buffer, CancellationToken cancellation)
    {
        while (!buffer.IsEmpty && Math.DivRem(offset, Header.PageSize) is var (index, start) && index < Header.Commit)
        {
            var page = Read((uint)index + 1, cancellation);
            page = (index == 0 && _files.Follows ? WithVersion(page.ToArray()) : page)[(int)start..];
            int count = Math.Min(page.Length, buffer.Length);
            page[..count].CopyTo(buffer);
            buffer = buffer[count..];
            offset += count;
        }

        buffer.Clear();
        return buffer.IsEmpty;
    }

    public ReadOnlySpan<byte> Read(uint number, CancellationToken cancellation)
    {
        if (_files.Cache.Find<byte[]>(this, number) is { } cached) return cached;
        for (List<Exception> failures = []; ;)
        {
            var chain = _chain;
            try
            {
                // If the backup follows, the chain caches a page under its file, where later states find it.
                byte[] page = chain.Read(number, cancellation);
                return _files.Follows ? page : _files.Cache.Put(this, number, page, page.Length);
            }
            catch (Exception error) when (chain != _chain || MayHaveDetour(error))
            {
                failures.Add(error);
                lock (_planning)
                {
                    if (chain != _chain) continue;
                    var detour = OpenDetour(failures, cancellation);

                    // SQLite has been given the size from the first header.
                    if ((detour.Header.PageSize, detour.Header.Commit) != (Header.PageSize, Header.Commit))
                    {
                        detour.Dispose();
                        throw;
                    }

                    _chain = detour;
                    chain.Dispose();
                }
            }
        }
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _users) == 0) _chain.Dispose();
    }

    private static bool MayHaveDetour(Exception error) =>
        error is SqliteRestoreException { DamagedFile: not null } or ObjectStoreException { Problem: ObjectStoreProblem.NotFound };

    /// <summary>
    /// SQLite keeps its pages and its schema while the header's counters stay the same. In WAL mode the change counter does, and another
    /// database may have the same schema cookie. So the header gets the version for both, and the mode without a WAL.
    /// </summary>
    private byte[] WithVersion(byte[] firstPage)
    {
        const int Modes = 18, ChangeCounter = 24, SchemaCookie = 40;
        firstPage[Modes] = firstPage[Modes + 1] = 1;
        BinaryPrimitives.WriteUInt32BigEndian(firstPage.AsSpan(ChangeCounter), Version);
        BinaryPrimitives.WriteUInt32BigEndian(firstPage.AsSpan(SchemaCookie), Version);
        return firstPage;
    }

    private PageChain OpenDetour(List<Exception> failures, CancellationToken cancellation)
    {
        while (failures.Count <= AttemptsMax)
        {
            try
            {
                var damaged = failures.OfType<SqliteRestoreException>().Select(failure => failure.DamagedFile!);
                if (Wait(() => FindDetourAsync(damaged, cancellation)) is not { } files) break;
                _files.Options.Warning?.Invoke($"{failures[^1].Message}; using other files instead");
                return new PageChain(files, _files, mayShare: false, cancellation);
            }
            catch (Exception error) when (MayHaveDetour(error))
            {
                failures.Add(error);
            }
        }

        throw failures[^1] as SqliteRestoreException ?? new(SqliteRestoreProblem.NotAvailable,
            $"{_files.Store.Address} no longer has TXID {Plan.TxId} as it was opened; open the backup again", failures[^1]);
    }

    private async Task<List<LtxFileInfo>?> FindDetourAsync(IEnumerable<LtxFileInfo> damaged, CancellationToken cancellation)
    {
        var files = await LtxChain.ListAsync(_files.Store, cancellation).ConfigureAwait(false);
        files.RemoveAll(file => file.MaxTxId > Plan.TxId);
        var detour = LtxChain.From(TxId.Zero, files.Except(damaged));
        if (detour.LastOrDefault()?.MaxTxId != Plan.TxId) return null;

        // A replica that has lost files reuses their TXIDs, with other timestamps.
        foreach (var file in files.Where(file => file.MaxTxId == Plan.TxId))
        {
            long? millis = await _files.Store.FindMillisAsync(file, cancellation).ConfigureAwait(false);
            if (millis is null ? file == Plan.Files[^1] : millis == Plan.Timestamp.ToUnixTimeMilliseconds()) return detour;
        }

        return null;
    }
}
