using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Platform.Checksums;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Sessions;

/// <summary>
/// Lets a stored reply name the values that it contains in place of copying them (C20, docs/formats/record.md#stamp). GETEX thus writes no
/// more than EXPIRE. It belongs to one <see cref="StagedKeys"/>, whose large reads are the candidates.
/// Invariant: a quote names bytes that its key holds once the quoting record is applied. What a command takes away is never quoted.
/// </summary>
internal sealed class ReplyQuotes(ShardStore store, StagedKeys staged)
{
    /// <summary>A command that reads more may have moved them to the trash (C36), and quotes nothing.</summary>
    private const int ReadsMax = 256;

    private const int KeyBytesMax = 256;

    /// <summary>A value is looked for where its first bytes first appear, and few may fail. So the search takes linear time.</summary>
    private const int ProbeBytes = 32, MissesMax = 8;

    private readonly List<(int KeyAt, int KeyBytes, int Offset, int Length)> _reads = [];
    private readonly ByteBuffer _keys = new();

    public void NoteRead(ReadOnlySpan<byte> key, int offset, int length)
    {
        if (length < ReplacedValues.BytesMin || _reads.Count > ReadsMax || key.Length > KeyBytesMax) return;
        _reads.Add((_keys.Length, key.Length, offset, length));
        _keys.Append(key);
    }

    public void Clear()
    {
        if (_reads.Count == 0) return;
        _reads.Clear();
        _keys.Reset();
    }

    /// <summary>Appends the replies with quotes. Returns false, having appended nothing, if there is nothing to quote.</summary>
    public bool TryShorten(ReadOnlySpan<byte> replies, ByteBuffer to)
    {
        if (_reads.Count is 0 or > ReadsMax || replies.Length < ReplacedValues.BytesMin) return false;
        foreach (ref readonly var written in staged.Writes.Hashes)
            if (written.IsMarker) return false;
        int misses = 0;
        foreach (var (keyAt, keyBytes, offset, length) in _reads)
        {
            var key = _keys.Span.Slice(keyAt, keyBytes);
            if (length > replies.Length || !staged.TryPeek(key, offset, length, out var value)) continue;
            int at = replies.IndexOf(value[..ProbeBytes]);
            if (at < 0 || !replies[at..].StartsWith(value))
            {
                if (++misses == MissesMax) break;
                continue;
            }

            AppendCounted(to, replies[..at]);
            AppendCounted(to, key);
            to.AppendVarints([(uint)offset, (uint)length, Crc32C.Compute(value)]);
            replies = replies[(at + length)..];
        }

        if (to.Length > 0) AppendCounted(to, replies);
        return to.Length > 0;
    }

    /// <summary>For a retry. Returns false if a value is gone. It is interrupted if one is on disk, or not settled yet.</summary>
    /// <param name="lsn">That of the quoting record.</param>
    public bool TryExpand(ReadOnlySpan<byte> shortened, Lsn lsn, PooledBytes to)
    {
        for (int at = 0; ;)
        {
            to.Append(ReadCounted(shortened, ref at));
            if (at == shortened.Length) return true;
            var key = ReadCounted(shortened, ref at);
            int offset = (int)Varint.Read(shortened, ref at), length = (int)Varint.Read(shortened, ref at);
            var place = PlaceAt(lsn, key);
            if (place.ValueLength(key.Length) < offset + length
                || !staged.TryBorrow(key, place, offset, length, out var value, mayBeOld: true)
                || Crc32C.Compute(value) != Varint.Read(shortened, ref at)) return false;
            to.Append(value);
        }
    }

    private static void AppendCounted(ByteBuffer to, ReadOnlySpan<byte> bytes)
    {
        to.AppendVarint(bytes.Length);
        to.Append(bytes);
    }

    private static ReadOnlySpan<byte> ReadCounted(ReadOnlySpan<byte> from, scoped ref int at)
    {
        int length = (int)Varint.Read(from, ref at);
        return from.Slice((at += length) - length, length);
    }

    private ValueLocation PlaceAt(Lsn lsn, ReadOnlySpan<byte> key)
    {
        var hash = store.HashOf(key);
        if (lsn <= store.CommitLsn) return store.Directory.Live!.Replaced.FirstAfter(hash, lsn) ?? store.FindCommitted(hash).Location;
        // A value that is both written and replaced by pending records can be found only after their commit.
        return store.Find(hash) is var newest && newest.PendingLsn <= lsn ? newest.Location : throw new CommandInterruptedException();
    }
}
