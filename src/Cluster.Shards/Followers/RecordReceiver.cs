using Cluster.Shards.Batches;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Storage.Errors;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Shards.Followers;

/// <summary>
/// The follower's side of a pull. It holds the leader's reply for one turn, while the core decides what to do with it.
/// The parts of a large record are copied and hashed on arrival, so a record of 64 MiB causes no long turn.
/// </summary>
internal sealed class RecordReceiver(ReplicaContext context, Freshness freshness, Resync resync)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;
    private readonly PooledBytes _scratch = new();
    private PullAnswerMessage? _answer;
    private long _askedAt;

    /// <summary>The next record, while it arrives in parts.</summary>
    private PreparedRecord? _parts;

    public void Receive(Guid from, PullAnswerMessage answer, long now)
    {
        (_answer, _askedAt) = (answer, freshness.AskedAt(from, answer.Answer));
        _core.Receive(from, answer.Answer, now);
    }

    /// <summary>Appends all records of the reply or none.</summary>
    public void Append(in PullAnswer answer, long now)
    {
        string? damage;
        try
        {
            if (TryAppend(answer, _answer?.Bytes, out damage))
            {
                _store.RequestFlush();
                _core.RecordsAppended(_store.LastLsn, now);
                return;
            }
        }
        catch (DigestMismatchException differs)
        {
            _core.DigestDiffers(differs.Lsn, differs.Actual, differs.Expected);
            return;
        }

        if (damage is not null)
        {
            context.Cell.Counters.ApplyError();
            context.Logger.Error(null, "records after LSN {Lsn} were rejected: {Cause}", answer.After.Value, damage);
        }

        _core.RecordsRefused(now, _parts is not null);
    }

    /// <summary>The core pulls parts in order. Offset 0 starts over.</summary>
    public void StorePart(in PullAnswer answer) => TryStore(answer, _answer?.Bytes);

    public void DropParts()
    {
        _parts?.Dispose();
        _parts = null;
    }

    /// <summary>Called after the effects of the turn.</summary>
    public void EndAnswer(long now)
    {
        if (_answer is not { } answer) return;
        _answer = null;
        freshness.Answered(answer.Answer.Commit, _askedAt);
        resync.Answered(answer.Answer, now);
        answer.Release();
    }

    /// <summary>
    /// Appends all records of a reply or none, and reports configuration records to the core. Returns false if they do not fit now or are
    /// damaged. Throws <see cref="DigestMismatchException"/> if the logs have diverged.
    /// </summary>
    private bool TryAppend(in PullAnswer answer, RecordBytes? bytes, out string? damage)
    {
        damage = null;
        if (bytes is null) return false;
        ulong? digest = !answer.DigestLsn.IsNone && answer.DigestLsn == answer.Last ? answer.Digest : null;
        try
        {
            if (bytes is PreparedBytes prepared) return TryAppendPrepared(prepared.Record, answer, digest);
            if (answer.PartTotal != 0) return TryAppendParts(answer, bytes, digest);
            DropParts();
            var records = Contiguous(bytes);
            if (!_store.AppendEncoded(records, digest).Appended) return false;
            Report(records);
            return true;
        }
        catch (DigestMismatchException e) when (bytes is PreparedBytes)
        {
            // The value that was sent ahead may be wrong. Only the whole record can prove a divergence.
            damage = e.Message;
            return false;
        }
        catch (InvalidRecordException e)
        {
            damage = e.Message;
            DropParts();
            return false;
        }
        finally
        {
            _scratch.Reset();
        }
    }

    private bool TryAppendParts(in PullAnswer answer, RecordBytes bytes, ulong? digest)
    {
        if (!TryStore(answer, bytes) || _parts!.Filled != _parts.Length)
            throw new InvalidRecordException(answer.Last, $"the part at {answer.PartOffset} of a record of {answer.PartTotal} bytes "
                + $"does not follow the {_parts?.Filled ?? 0} bytes before it");
        if (!TryAppendPrepared(_parts, answer, digest)) return false;
        _parts = null;
        return true;
    }

    private bool TryAppendPrepared(PreparedRecord record, in PullAnswer answer, ulong? digest)
    {
        var kind = RecordView.TryParse(record.Bytes, out var view) ? view.Kind : default;
        byte[]? configuration = kind == RecordKind.Configuration ? view.Payload.ToArray() : null;
        if (!_store.AppendPrepared(record, digest).Appended) return false;
        if (configuration is not null) _core.ConfigurationAppended(ConfigurationCodec.Read(answer.Last, configuration));
        return true;
    }

    private bool TryStore(in PullAnswer answer, RecordBytes? bytes)
    {
        if (answer.PartOffset == 0)
        {
            DropParts();
            if (answer.PartTotal is >= RecordFormat.HeaderBytes and <= RecordFormat.RecordBytesMax)
                _parts = _store.Log.Prepare(answer.PartTotal);
        }

        if (_parts is not { } parts || bytes is null || parts.Length != answer.PartTotal || bytes.Length != answer.PartLength) return false;
        // The last part comes once more if the log had no room for the record.
        if (parts.Filled == answer.PartTotal && answer.PartOffset + answer.PartLength == answer.PartTotal) return true;
        if (parts.Filled != answer.PartOffset) return false;
        bytes.CopyTo(parts.Rest);
        parts.Advance(bytes.Length);
        return true;
    }

    private void Report(ReadOnlySpan<byte> records)
    {
        while (RecordView.TryParse(records, out var record))
        {
            if (record.Kind == RecordKind.Configuration) _core.ConfigurationAppended(ConfigurationCodec.Read(record.Lsn, record.Payload));
            records = records[record.Length..];
        }
    }

    private ReadOnlySpan<byte> Contiguous(RecordBytes bytes)
    {
        if (bytes is ReceivedBytes received) return received.Bytes.Span;
        bytes.CopyTo(_scratch.Reserve(bytes.Length));
        return _scratch.Written;
    }
}
