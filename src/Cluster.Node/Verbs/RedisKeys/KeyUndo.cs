using System.Text;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Recovery;
using Cluster.Storage.Levels;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>`archive undo --keys PATTERN`: finds the keys of the mistake, reads them before and after it, and takes each back.</summary>
internal static class KeyUndo
{
    public static async Task<int> RunAsync(UndoJob job, NamedData.Keys named, CancellationToken cancellation)
    {
        using var cluster = await LiveCluster.FindAsync(job.Address, cancellation).ConfigureAwait(false);
        var touched = new TouchedKeys(Encoding.UTF8.GetBytes(named.Pattern), named.InDatabases);
        await job.Before.ReadRecordsUntilAsync(job.After, log: null, touched.Take, cancellation).ConfigureAwait(false);
        if (touched.IsEmpty) return job.Finish();

        using var before = await ArchivedRedisKeys.ReadAsync(job.Before, touched.MayHave, false, cancellation).ConfigureAwait(false);
        using var after = await ArchivedRedisKeys.ReadAsync(job.After, touched.MayHave, false, cancellation).ConfigureAwait(false);
        var later = new LaterWrites(touched, after.Keys);
        await job.After.ReadRecordsUntilAsync(job.Present, log: null, later.Take, cancellation).ConfigureAwait(false);
        var doubtful = later.Doubtful();
        if (doubtful.Count > 0 && !await job.After.AllowedAsync(Feature.ReplacementMarks, cancellation).ConfigureAwait(false))
            doubtful.ForEach(change => change.AssumeReplaced());
        try
        {
            foreach (int database in named.InDatabases)
            {
                var names = touched.NamesIn(database, NamesOfBoth(before.Keys, after.Keys, database));
                var mistakes = names.Select(name => new KeyMistake(
                    DumpedKey.Read(before.Keys, database, name), DumpedKey.Read(after.Keys, database, name), later.Of(database, name)));
                var undo = new WholeKeyUndo(job, cluster, new ElementUndo(job, before.Keys, after.Keys, cluster));
                foreach (var batch in KeyBatches.Of(mistakes, key => key.Before.HeldBytes + key.After.HeldBytes)) undo.Run(batch);
            }
        }
        catch (KeyRecoveryException e)
        {
            job.Before.Errors.WriteLine($"cluster: {e.Message}; so far: {job.Listing.Totals()}. The same command goes on from here");
            return ExitCode.Failed;
        }

        return job.Finish();
    }

    private static IEnumerable<byte[]> NamesOfBoth(PastKeys before, PastKeys after, int database)
    {
        return before.Names(database).Concat(after.Names(database).Where(IsNew));

        bool IsNew(byte[] name) => !before.ShardOf(database, name).Store.Databases.Find(database, name).Found;
    }
}

/// <summary>One key just before the mistake and just after it, and what was written to it since.</summary>
internal sealed record KeyMistake(DumpedKey Before, DumpedKey After, LaterChange Later)
{
    public int Database => Before.Database;

    public byte[] Name => Before.Name;

    public string Item => KeySummary.ItemOf(Database, Name);

    /// <summary>Whether the value that the mistake has left still counts, unless a later write has changed it.</summary>
    /// <param name="now">In ms since 1970.</param>
    public bool HasLeftValue(long now) => After.Exists && (Later.WasAlive || !After.HasExpiredAt(now));

    /// <summary>The expiry time that the mistake has left. A key that it has removed begins anew without one.</summary>
    public long ExpiryLeft(bool hasLeftValue) => hasLeftValue ? After.ExpiresAt : 0;
}
