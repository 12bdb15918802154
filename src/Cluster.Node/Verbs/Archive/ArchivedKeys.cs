using Cluster.Archive.Restore;
using Cluster.Shards.Batches;
using Cluster.Shards.PageLogs;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Threading;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// The system keys of one database, bucket or journal at a past moment. They are restored to a temporary folder, which needs room for
/// them alone, and which disposal deletes. Read-only and thread-safe.
/// </summary>
internal sealed class ArchivedKeys : IShardKeys, IDisposable
{
    private readonly Lock _gate = new();
    private readonly WriterPool _writers = new();
    private readonly ScratchFolder _folder;

    /// <summary>Those that have any of the keys.</summary>
    private readonly List<RestoringShard> _shards = [];

    private ArchivedKeys(ScratchFolder folder) => _folder = folder;

    /// <summary>For other temporary files.</summary>
    public string Folder => _folder.Content;

    /// <summary>The sum of the restored shards' last LSNs, which tells two states of one archive apart.</summary>
    public long Records { get; private set; }

    public static Func<ReadOnlySpan<byte>, bool> OfPageLog(string log)
    {
        byte[] prefix = PageLogFormat.HeadKey(log)[..^"head".Length];
        return key => key.StartsWith(prefix);
    }

    /// <param name="wants">Gets the keys of clients too.</param>
    public static async Task<ArchivedKeys> ReadAsync(
        ArchivedMoment moment, Func<ReadOnlySpan<byte>, bool> wants, CancellationToken cancellation)
    {
        var keys = new ArchivedKeys(ScratchFolder.Create(moment.Scratch ?? Path.GetTempPath()));
        try
        {
            await keys.FillAsync(moment, wants, cancellation).ConfigureAwait(false);
            return keys;
        }
        catch
        {
            keys.Dispose();
            throw;
        }
    }

    public IEnumerable<byte[]> Names() => _shards.SelectMany(NamesIn);

    public byte[]? Get(byte[] key)
    {
        lock (_gate)
        {
            foreach (var store in _shards.Select(shard => shard.Store))
            {
                if (store.FindCommitted(key) is not { Found: true } found) continue;
                byte[] value = new byte[found.ValueLength(key.Length)];
                return store.ReadFromDisk(found.Location, key, value) == ValueReadOutcome.Copied ? value : throw Unreadable();
            }

            return null;
        }
    }

    public Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local) => Task.FromResult<byte[]?[]>([.. keys.Select(Get)]);

    public Task SetAsync(byte[] key, byte[] value) => throw new NotSupportedException();

    public Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes) =>
        throw new NotSupportedException();

    public void Dispose()
    {
        using (_folder)
        using (_writers)
            _shards.ForEach(shard => shard.Close());
    }

    private static PageLogException Unreadable() => new(PageLogProblem.Unreadable, "a key of the restored shard cannot be read");

    private async Task FillAsync(ArchivedMoment moment, Func<ReadOnlySpan<byte>, bool> wants, CancellationToken cancellation)
    {
        var errors = moment.Errors;
        using var progress = new ProgressLine(errors);
        var options = ArchiveRestoreVerb.OptionsOf(moment.Archive, Folder, _writers, keepExpired: false, moment.AcceptGap, progress)
            with { Waiting = errors.WriteLine, OnlyKeys = wants };
        var report = await ArchiveRestore.RunAsync(options, moment.Request, cancellation).ConfigureAwait(false);
        progress.Dispose();
        foreach (var lacking in report.Lacking) await errors.WriteLineAsync(RestorePlanText.Of(lacking)).ConfigureAwait(false);
        foreach (var restored in report.Shards.Where(one => report.Cluster.Serving.Contains(one.Shard)))
        {
            string folder = Path.Combine(options.Folder, options.FolderOf(restored.Shard));
            var shard = RestoringShard.Open(
                folder, restored.Shard, report.Cluster.Cluster, options.Environment, isLasting: false, cancellation);
            _shards.Add(shard);
            Records += restored.Last.Value;
            if (NamesIn(shard).Any(key => wants(key))) continue;
            _shards.Remove(shard);
            shard.Close();
        }
    }

    private IEnumerable<byte[]> NamesIn(RestoringShard shard)
    {
        var found = new List<ValueLocation>();
        ulong cursor = 0;
        do
        {
            found.Clear();
            lock (_gate) cursor = shard.Store.ScanSystemKeys(cursor, found);
            foreach (var location in found)
            {
                byte[] key = new byte[256];
                var outcome = shard.Store.ReadKey(location, key, out int length);
                if (length > key.Length) outcome = shard.Store.ReadKey(location, key = new byte[length], out length);
                yield return outcome == ValueReadOutcome.Copied ? key[..length] : throw Unreadable();
            }
        }
        while (cursor != 0);
    }
}
