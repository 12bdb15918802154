namespace Cluster.Node.Feeds;

/// <summary>
/// The target of a live export must not expire anything, because a change that is on its way may still extend it. So its expiry times lie
/// 557 years later until the export is finished. All times are ms since 1970.
/// </summary>
internal static class HeldTimes
{
    /// <summary>Redis takes times of fields up to four times this.</summary>
    private const long Shift = 1L << 44;

    /// <summary>A time after the year 2527 becomes at least 3084, so that no release takes it for a held one.</summary>
    public static long Hold(long at) => at < Shift ? at + Shift : Math.Max(at, 2 * Shift);

    /// <summary>Gives keys and fields their true times. It can be repeated after a kill.</summary>
    public static void Release(ExportTarget target, bool hasFieldTimes, CancellationToken stop)
    {
        foreach (int database in target.DatabasesWithKeys())
        {
            foreach (byte[] hash in hasFieldTimes ? target.Scan(database, "TYPE", "hash").SelectMany(static keys => keys) : [])
            {
                stop.ThrowIfCancellationRequested();
                ReleaseFields(target, database, hash);
            }

            foreach (var keys in target.Scan(database))
            {
                stop.ThrowIfCancellationRequested();
                foreach (var (key, at) in keys.Zip(target.Read(database, keys.Select(static key => new object[] { "PEXPIRETIME", key }))))
                    if (IsHeld(at.Number)) target.Queue(database, "PEXPIREAT", key, at.Number - Shift);
                target.Commit();
            }
        }
    }

    private static bool IsHeld(long at) => at is >= Shift and < 2 * Shift;

    private static void ReleaseFields(ExportTarget target, int database, byte[] hash)
    {
        string cursor = "0";
        do
        {
            var page = target.Read(database, [["HSCAN", hash, cursor, "COUNT", 1000, "NOVALUES"]])[0];
            cursor = page[0].Text;
            if (page[1].Items!.ConvertAll(static field => field.Bytes) is not [_, ..] fields) continue;
            var times = target.Read(database, [["HPEXPIRETIME", hash, "FIELDS", fields.Count, .. fields]])[0].Items!;
            foreach (var (field, at) in fields.Zip(times).Where(static pair => IsHeld(pair.Second.Number)))
                target.Queue(database, "HPEXPIREAT", hash, at.Number - Shift, "FIELDS", 1, field);
            if (times.Exists(static at => IsHeld(at.Number))) target.Commit();
        }
        while (cursor != "0");
    }
}
