using System.Globalization;
using System.Text;
using Cluster.Buckets;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Buckets;
using Cluster.Shards.PageLogs;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// Applies each transaction after a mistake to the bucket that the mistake has left, and shows it to the collections' mistakes. It reads
/// them from the shard's archived records, because a bucket's own log and its changes keep only the newest.
/// </summary>
internal sealed class LaterTransactions(string name, ArchivedBucket after, List<CollectionMistake> mistakes) : IDisposable
{
    private readonly string _log = BucketLog.NameOf(name);
    private readonly byte[] _prefix = PageLogFormat.HeadKey(BucketLog.NameOf(name))[..^"head".Length];

    /// <summary>The parts of the transaction that is arriving, each at its offset.</summary>
    private readonly Stream _content = Bucket.CreateScratchFile(after.Keys.Folder);
    private readonly HashSet<long> _parts = [];
    private bool _isDeleted;

    /// <exception cref="NodeRefusedException">The archive lacks some of them.</exception>
    public async Task ReplayAsync(UndoJob job, ArchivedBucket present, CancellationToken cancellation)
    {
        await job.After.ReadRecordsUntilAsync(job.Present, name, Take, cancellation);
        bool hasAll = after.Bucket.Sequence >= (present.Exists ? present.Head.Position : 0)
            && (!after.Exists || (present.Exists && present.Head.ClearedIn == after.Head.ClearedIn));
        if (_isDeleted) mistakes.ForEach(mistake => mistake.IsDroppedLater = true);
        else if (!hasAll) throw Incomplete();
    }

    public void Dispose() => _content.Dispose();

    private NodeRefusedException Incomplete() =>
        new($"the archive lacks writes to {name} after the mistake, so an undo might take them back; nothing was changed");

    /// <summary>The descriptors and parts of all entries but snapshots.</summary>
    private bool IsWanted(ReadOnlySpan<byte> key) =>
        key.StartsWith(_prefix) && key[_prefix.Length..] is [(byte)'e' or (byte)'p', _, not (byte)('0' + BucketLog.SnapshotLevel), ..];

    private void Take(in RecordView record)
    {
        if (record.Kind != RecordKind.Keys) return;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (!_isDeleted && operation.Kind == KeyOperationKind.Put && IsWanted(operation.Key))
                Take(operation.Key, operation.Value.ToArray());
        }
    }

    /// <summary>The keys are those of docs/formats/page-log.md. A transaction's descriptor follows its last part.</summary>
    private void Take(ReadOnlySpan<byte> key, byte[] value)
    {
        string[] words = Encoding.UTF8.GetString(key[_prefix.Length..]).Split('/');
        long[] numbers = [.. words[1..].Select(word => long.Parse(word, CultureInfo.InvariantCulture))];
        switch (words[0], numbers)
        {
            case ("e", [BucketLog.DeletionLevel, _]):
                _isDeleted = true;
                break;
            case ("e", [BucketLog.TransactionLevel, _]):
                Apply(PageLogFormat.ReadEntry(BucketLog.TransactionLevel, value));
                break;
            case ("p", [BucketLog.TransactionLevel, _, var part]):
                AddPart(part, value);
                break;
        }
    }

    private void AddPart(long part, byte[] bytes)
    {
        _content.Position = part * PageLogEntry.PartBytes;
        _content.Write(bytes);
        _parts.Add(part);
    }

    private void Apply(PageLogEntry entry)
    {
        if (entry.Last > after.Bucket.Sequence + 1) throw Incomplete();
        if (entry.Last > after.Bucket.Sequence)
        {
            // The first parts may have been stored before the mistake has ended.
            for (long part = 0; part < entry.Parts; part++)
            {
                if (!_parts.Contains(part))
                    AddPart(part, after.Keys.Get(PageLogFormat.PartKey(_log, entry.Level, entry.Last, part)) ?? throw Incomplete());
            }

            using var previous = after.Bucket.OpenState();
            _content.Position = 0;
            foreach (byte[] batch in BucketLog.Read(_content, entry, _log)) after.Bucket.ApplyReplicationBatch(batch);
            using var next = after.Bucket.OpenState();
            foreach (var mistake in mistakes) mistake.NoteLater(previous, next, entry.Time);
        }

        _parts.Clear();
    }
}
