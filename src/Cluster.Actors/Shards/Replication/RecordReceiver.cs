using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Log;

namespace Cluster.Actors.Shards;

/// <summary>
/// Appends pulled records, and assembles large ones from their parts. Parts are copied and hashed on arrival, so a record of 64 MiB causes
/// no long turn.
/// </summary>
internal sealed class RecordReceiver(ShardStore store)
{
    private readonly PooledBytes _scratch = new();

    /// <summary>The next record, while it arrives in parts.</summary>
    private PreparedRecord? _parts;

    /// <summary>Whether the parts that were stored are still here, after an append that was rejected.</summary>
    public bool KeepsParts => _parts is not null;

    /// <summary>Forgets a half-assembled record.</summary>
    public void Clear()
    {
        _parts?.Dispose();
        _parts = null;
    }

    /// <summary>The core pulls parts in order. Offset 0 starts over.</summary>
    public void StorePart(in PullAnswer answer, RecordBytes? bytes) => TryStore(answer, bytes);

    /// <summary>
    /// Appends all records of a reply or none, and reports configuration records to the core. Returns false if they do not fit now or are
    /// damaged. Throws <see cref="DigestMismatchException"/> if the logs have diverged.
    /// </summary>
    public bool TryAppend(in PullAnswer answer, RecordBytes? bytes, ReplicaCore core, out string? damage)
    {
        damage = null;
        if (bytes is null) return false;
        ulong? digest = !answer.DigestLsn.IsNone && answer.DigestLsn == answer.Last ? answer.Digest : null;
        try
        {
            if (bytes is PreparedBytes prepared) return TryAppendPrepared(prepared.Record, answer, digest, core);
            if (answer.PartTotal != 0) return TryAppendParts(answer, bytes, digest, core);
            Clear();
            var records = Contiguous(bytes);
            if (!store.AppendEncoded(records, digest).Appended) return false;
            Report(records, core);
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
            Clear();
            return false;
        }
        finally
        {
            _scratch.Reset();
        }
    }

    private bool TryAppendParts(in PullAnswer answer, RecordBytes bytes, ulong? digest, ReplicaCore core)
    {
        if (!TryStore(answer, bytes) || _parts!.Filled != _parts.Length)
            throw new InvalidRecordException(answer.Last, $"the part at {answer.PartOffset} of a record of {answer.PartTotal} bytes "
                + $"does not follow the {_parts?.Filled ?? 0} bytes before it");
        if (!TryAppendPrepared(_parts, answer, digest, core)) return false;
        _parts = null;
        return true;
    }

    private bool TryAppendPrepared(PreparedRecord record, in PullAnswer answer, ulong? digest, ReplicaCore core)
    {
        var kind = RecordView.TryParse(record.Bytes, out var view) ? view.Kind : default;
        byte[]? configuration = kind == RecordKind.Configuration ? view.Payload.ToArray() : null;
        if (!store.AppendPrepared(record, digest).Appended) return false;
        if (configuration is not null) core.ConfigurationAppended(ConfigurationCodec.Read(answer.Last, configuration));
        return true;
    }

    private bool TryStore(in PullAnswer answer, RecordBytes? bytes)
    {
        if (answer.PartOffset == 0)
        {
            Clear();
            if (answer.PartTotal is >= RecordFormat.HeaderBytes and <= RecordFormat.RecordBytesMax)
                _parts = store.Log.Prepare(answer.PartTotal);
        }

        if (_parts is not { } parts || bytes is null || parts.Length != answer.PartTotal || bytes.Length != answer.PartLength) return false;
        // The last part comes once more if the log had no room for the record.
        if (parts.Filled == answer.PartTotal && answer.PartOffset + answer.PartLength == answer.PartTotal) return true;
        if (parts.Filled != answer.PartOffset) return false;
        bytes.CopyTo(parts.Rest);
        parts.Advance(bytes.Length);
        return true;
    }

    private void Report(ReadOnlySpan<byte> records, ReplicaCore core)
    {
        while (RecordView.TryParse(records, out var record))
        {
            if (record.Kind == RecordKind.Configuration) core.ConfigurationAppended(ConfigurationCodec.Read(record.Lsn, record.Payload));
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
