using Cluster.Platform.Threading;
using Cluster.Storage.Errors;
using Cluster.Storage.Store;

namespace Cluster.Shards.Slots;

/// <summary>Reads committed records from memory or disk for a caller outside the shard, and replies directly.</summary>
internal sealed class RecordRead(int shard, ShardStore store, ReadRecords request, IShardMailbox asker, IShardMailbox host) : IBlockingWork
{
    /// <summary>The limit per request.</summary>
    private const int BytesMax = 4 << 20;

    /// <summary>Read by the shard's actor, which makes this object.</summary>
    private readonly long _expiryOffset = store.ExpiryOffset;

    /// <inheritdoc cref="_expiryOffset"/>
    private readonly Lsn? _end = FeedSlots.IsSealed(store) ? store.CommitLsn : null;

    /// <inheritdoc cref="_expiryOffset"/>
    private readonly Term _afterTerm = request.After <= store.CommitLsn ? store.Terms.TermAt(request.After) : Term.None;

    public void Run()
    {
        CommittedRecords? answer = null;
        var verdict = ReadVerdict.Unavailable;
        try
        {
            answer = new CommittedRecords(shard, ReadVerdict.Done, request.After, request.Tag)
            {
                Commit = store.CommitLsn, First = store.FirstLsn, ExpiryOffset = _expiryOffset, End = _end, AfterTerm = _afterTerm,
            };
            Read(answer);
            asker.Post(answer);
            return;
        }
        catch (StorageException) when (answer is { Length: > 0 })
        {
            // These records are verified. The next read meets the obstacle.
            asker.Post(answer);
            return;
        }
        catch (LogReleasedException)
        {
            verdict = ReadVerdict.Released;
        }
        catch (StorageException e) when (e is WalCorruptException or { Notice: not null })
        {
            host.Post(new ShardRequest(request with { HasMetDamage = true }, asker));
            return;
        }
        catch (Exception e) when (e is StorageException or IOException or InvalidOperationException or OutOfMemoryException)
        {
            // The shard's actor is notified of storage failures and logs them.
        }

        answer?.Dispose();
        asker.Post(new CommittedRecords(shard, verdict, request.After, request.Tag) { First = store.Log.FirstAfter(request.After) });
    }

    private void Read(CommittedRecords answer)
    {
        int wanted = Math.Clamp(request.BytesMax, 1, BytesMax);
        using var reader = store.ReadCommitted(request.After);
        while (answer.Length < wanted && reader.MoveNext())
        {
            var record = reader.Current;
            if (answer.Length > 0 && answer.Length + record.Length > wanted) break;
            answer.Add(record, wanted);
        }
    }
}
