using Cluster.Shards.Batches;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// Checks the watches of one transaction that another leader has issued (C14). Nobody has tracked their keys here, so the log is the proof.
/// Owned by the shard's actor.
/// Invariant: a watch passes only if this log has the record that its token names, and every later record was looked at and leaves its key
/// alone. Logs that share a record share all earlier ones, so the key then has the version that the WATCH saw.
/// </summary>
internal sealed class InheritedWatches(ShardStore store)
{
    private const int SliceBytes = 256 << 10;

    /// <summary>The earliest position from which each key is watched, by <see cref="DatabaseTable.IdOf(in KeyHash)"/>.</summary>
    private readonly Dictionary<KeyHash, Lsn> _since = [];
    private Lsn _earliest;

    public void Clear() => _since.Clear();

    /// <summary>Returns false if the token's record is not in this log, or an uncommitted record has changed the key since.</summary>
    /// <param name="lookup">The key's newest state.</param>
    public bool TryAdd(in KeyHash key, WatchToken token, in KeyLookup lookup)
    {
        var since = new Lsn(token.Lsn);
        if (token.Term < 1 || since < Lsn.First || since > store.LastLsn || store.Terms.TermAt(since).Value != token.Term) return false;
        if (lookup.PendingLsn > since) return false;
        if (_since.Count == 0 || since < _earliest) _earliest = since;
        if (!_since.TryGetValue(key, out var other) || since < other) _since[key] = since;
        return true;
    }

    /// <summary>
    /// Whether no committed record has changed an added key. False if one of those records has left the log's buffer, which so bounds
    /// the work.
    /// </summary>
    /// <param name="steps">The records and operations that were looked at.</param>
    public bool AreUnchanged(out long steps)
    {
        steps = 0;
        if (_since.Count == 0) return true;
        for (var position = _earliest; position < store.CommitLsn;)
        {
            if (store.Log.TryRead(position, SliceBytes, out var slice) != LogReadOutcome.Records) return false;
            using (slice)
            {
                for (int i = 0; i < slice!.RangeCount; i++)
                    if (HasChange(slice.Range(i), ref steps)) return false;
                position = slice.Last;
            }
        }

        return true;
    }

    private bool IsWatched(int database, Lsn at) => _since.Any(watch => watch.Key.Space == database && watch.Value < at);

    private bool HasChange(ReadOnlySpan<byte> records, ref long steps)
    {
        for (; !records.IsEmpty; steps++)
        {
            var record = RecordView.FromTrusted(records[..RecordView.LengthAt(records)]);
            records = records[record.Length..];
            // Whether the keys existed before it is not known here.
            if (record.Kind == RecordKind.FlushKeys) return true;
            if (record.Kind != RecordKind.Keys) continue;
            for (var rest = record.Payload; !rest.IsEmpty; steps++)
            {
                Invariant.Check(KeyOperationView.TryParse(rest, out var operation), "a record is checked before it is appended");
                if (DatabaseEntry.Of(operation.Key, operation.Value) is { } entry && IsWatched(entry.Database, record.Lsn)) return true;
                var id = store.HashOf(operation.Key).InSpace(operation.Database);
                if (_since.TryGetValue(id, out var since) && since < record.Lsn) return true;
                rest = rest[operation.Length..];
            }
        }

        return false;
    }
}
