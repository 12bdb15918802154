using System.Text;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Recovery;
using Cluster.Storage.Keys;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// `archive restore --keys PATTERN --into HOST:PORT`: restores keys to a temporary folder, compares them with the running cluster, and then
/// writes them as a client. They keep their expiry times.
/// </summary>
internal sealed class KeyRestore(RestoreJob job, NamedData.Keys named, PastKeys past, LiveCluster cluster)
{
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(job.NewName ?? "");

    /// <summary>For each key of the past, in the order of <see cref="Batches"/>: whether the comparison wants it written.</summary>
    private readonly Queue<bool> _isWanted = new();

    private long _written;

    public static async Task<int> RunAsync(RestoreJob job, NamedData.Keys named, bool keepsExpired, CancellationToken cancellation)
    {
        using var cluster = await LiveCluster.FindAsync(job.Address, cancellation).ConfigureAwait(false);
        byte[] pattern = Encoding.UTF8.GetBytes(named.Pattern);
        Func<ReadOnlySpan<byte>, bool>? wants =
            named.Pattern == "*" ? null : name => !SystemKeys.Contains(name) && GlobPattern.Matches(pattern, name);
        using var archived = await ArchivedRedisKeys.ReadAsync(job.Moment, wants, keepsExpired, cancellation).ConfigureAwait(false);
        var restore = new KeyRestore(job, named, archived.Keys, cluster);
        try
        {
            return restore.Run();
        }
        catch (KeyRecoveryException e)
        {
            job.Moment.Errors.WriteLine($"cluster: {e.Message}; {restore._written} keys were written. The same command writes the rest");
            return ExitCode.Failed;
        }
    }

    private int Run()
    {
        foreach (var batch in Batches()) Compare(batch);
        if (!job.Review.MayWrite()) return job.Review.Code;
        foreach (var batch in Batches()) Write(batch[0].Database, batch.FindAll(_ => _isWanted.Dequeue()));
        job.Review.Finish($"{_written} keys were written to {cluster.Address} as they were at {job.Moment.Request}");
        return job.Review.Code;
    }

    /// <summary>The keys of each batch are in one database.</summary>
    private IEnumerable<List<DumpedKey>> Batches() => named.InDatabases.SelectMany(database =>
        KeyBatches.Of(past.Names(database).Select(name => DumpedKey.Read(past, database, name)).Where(key => key.Exists)));

    private byte[] NewNameOf(DumpedKey key) => [.. _prefix, .. key.Name];

    private void Compare(List<DumpedKey> batch)
    {
        var liveKeys = DumpedKey.ReadAll(cluster, batch[0].Database, batch.ConvertAll(NewNameOf));
        long now = cluster.NowMillis;
        foreach (var (key, live) in batch.Zip(liveKeys))
        {
            var then = KeySummary.Of(key, now);
            var present = then is null ? null : KeySummary.Of(live, now);
            var presence = then is null ? Presence.Expired
                : present is null ? Presence.Missing
                : present == then ? Presence.Equal
                : Presence.Different;
            string? reason = presence == Presence.Different ? present!.DifferenceFrom(then!) : null;
            job.Review.Note(presence, KeySummary.ItemOf(live.Database, live.Name), reason);
            _isWanted.Enqueue(presence == Presence.Missing || (presence == Presence.Different && job.Review.Replaces));
        }
    }

    private void Write(int database, List<DumpedKey> keys)
    {
        var writes = new WriteQueue(cluster, database);
        foreach (var key in keys)
        {
            byte[] name = NewNameOf(key);
            var write = writes.Writer.Prepare(name, WholeValue.Of(key), job.Review.Replaces ? [] : [WriteGuard.Missing(name)]);
            writes.Add(write, isDone =>
            {
                if (isDone) _written++;
                else job.Review.NoteOvertaken(KeySummary.ItemOf(database, name));
            });
        }

        writes.Flush();
    }
}
