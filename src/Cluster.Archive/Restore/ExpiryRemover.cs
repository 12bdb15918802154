using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Values;

namespace Cluster.Archive.Restore;

/// <summary>
/// Rewrites every key that was live at the restore time without its expiry. Otherwise the first leader would delete the keys that have
/// expired since. Keys already expired at that time are unchanged. Can be resumed after a crash.
/// </summary>
internal sealed class ExpiryRemover(RestoringShard shard, Term term, long timestamp, RestoredFolderOptions options)
{
    private const int KeysPerRound = 1024;

    private byte[] _key = new byte[256];
    private byte[] _value = new byte[4096];

    public void Run(long moment, CancellationToken cancellation)
    {
        options.PersistFields?.Invoke(shard.Store, moment, (bytes, operations) =>
        {
            cancellation.ThrowIfCancellationRequested();
            while (shard.Store.AppendKeys(term, timestamp, session: default, bytes, operations) is { Appended: false } refused)
                shard.Wait(refused.Refusal);
            shard.Commit();
        });

        var cursor = default(ExpiryCursor);
        var found = new List<ExpiredKey>();
        do
        {
            cancellation.ThrowIfCancellationRequested();
            found.Clear();
            shard.Store.NextExpired(long.MaxValue, KeysPerRound, ref cursor, found);
            foreach (var key in found)
            {
                if (key.ExpiresAt > moment)
                    Lift(key);
            }

            shard.Commit();
        }
        while (!cursor.IsAtStart);
    }

    private void Lift(in ExpiredKey expiring)
    {
        var outcome = shard.Store.ReadKey(expiring.Location, _key, out var length);
        if (length > _key.Length)
            outcome = shard.Store.ReadKey(expiring.Location, _key = new byte[length], out length);
        Invariant.Check(outcome == ValueReadOutcome.Copied, "a committed key can be read");
        var key = _key.AsSpan(0, length);
        var bytes = expiring.Location.ValueLength(length);
        if (_value.Length < bytes)
            _value = new byte[bytes];
        var value = _value.AsSpan(0, bytes);
        Invariant.Check(
            shard.Store.ReadFromDisk(expiring.Location, key, value) == ValueReadOutcome.Copied, "a committed value can be read");
        while (true)
        {
            var result = shard.Store.AppendPut(term, timestamp, session: default, key, value, tag: expiring.Location.Tag);
            if (result.Appended)
                return;
            shard.Commit();
            shard.Wait(result.Refusal);
        }
    }
}
