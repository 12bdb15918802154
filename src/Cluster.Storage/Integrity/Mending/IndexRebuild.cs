using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Guesses the index of a damaged section. No other replica has the same one, but each entry has three witnesses: what is left of it, the
/// value that it describes, and the other replicas' copies of that operation. The caller proves the result by the checksum.
/// </summary>
internal sealed class IndexRebuild(ExtentImage image, IReadOnlyList<Copy> others)
{
    /// <summary>A wrong byte costs 2. So another replica's copy wins against one wrong byte, and loses against two.</summary>
    private const int CopyBonus = 3;

    private readonly ILookup<ulong, Copy> _byKey = ByKey(others);

    private readonly ILookup<Lsn, Copy> _tombstones =
        others.Where(static copy => copy.Bytes.Span is [(byte)KeyOperationKind.Delete, ..]).ToLookup(static copy => copy.Lsn);

    private byte[]? _best;
    private int _bestCost;

    public static ILookup<ulong, Copy> ByKey(IEnumerable<Copy> operations) =>
        operations.ToLookup(static copy => KeyOperationView.TryParse(copy.Bytes.Span, out var operation) ? HashOf(operation.Key) : 0);

    public static ulong HashOf(ReadOnlySpan<byte> key) => XxHash64.Compute(key, 0);

    /// <summary>Overwrites the entries in <paramref name="section"/>, as far as it can tell them.</summary>
    /// <param name="prefersValues">Who is right where an entry and its value disagree, and no other replica has it.</param>
    public void Run(Span<byte> section, int valuesStart, bool prefersValues)
    {
        var own = image.Bytes.Span;
        var bounds = new DataSection(0, 0, 0, own.Length - valuesStart, 0, image.Extent.First, image.Extent.Last);
        for (int at = DataSection.Bytes, offset = 0; at + DataEntry.HeadBytes <= valuesStart;)
        {
            var index = own[at..valuesStart];
            var values = own[(valuesStart + offset)..];
            var lsn = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(index[16..]));
            var isLegible = DataEntry.TryRead(index, bounds, out var entry)
                && (entry.Kind == DataEntryKind.Tombstone || entry.Offset == offset);
            var isTombstone = isLegible && entry.Kind == DataEntryKind.Tombstone;
            _best = isLegible ? index[..entry.Length].ToArray() : null;
            _bestCost = !isLegible ? int.MaxValue : isTombstone ? 0 : 2 * Distance(HeadOf(entry, values), values);
            if (!isLegible || !image.Trusts(at, entry.Length))
            {
                var copies = _tombstones[lsn];
                if (isLegible)
                    copies = (isTombstone && !_byKey.Contains(HashOf(entry.Key)) ? copies : []).Concat(_byKey[HashOf(entry.Key)]);
                if (KeyOperationView.TryParse(values, out var value))
                {
                    // An LSN outside the range is damaged, so any copy knows better.
                    var doubt = lsn < bounds.First || lsn > bounds.Last ? 2 * sizeof(long) : prefersValues ? -1 : 1;
                    Weigh(lsn, values[..value.Length], index, values, offset, doubt);
                    copies = copies.Concat(_byKey[HashOf(value.Key)]);
                }

                // Of equal versions, a merge has kept the newest.
                foreach (var copy in copies.OrderByDescending(static copy => (copy.IsVerified, copy.Lsn)))
                    Weigh(copy.Lsn, copy.Bytes.Span, index, values, offset, copy.IsVerified ? -CopyBonus : -1);
            }

            if (_best is null)
                return;
            _best.CopyTo(section[at..]);
            at += _best.Length;
            offset += BinaryPrimitives.ReadInt32LittleEndian(_best.AsSpan(12));
        }
    }

    /// <summary>The header and key with which the value of a put begins.</summary>
    /// <param name="stored">The value as it was read. Only it has the database.</param>
    public static byte[] HeadOf(in DataEntry entry, ReadOnlySpan<byte> stored)
    {
        var head = new byte[KeyOperationFormat.HeaderBytes(entry.HasExpiry) + entry.Key.Length];
        var database = stored is [_, _, _, (< DatabaseTable.CountMax or DatabaseTable.None) and var valid, ..] ? valid : default;
        KeyOperationWriter.Write(head, KeyOperationKind.Put, entry.Key, [], entry.ExpiresAt, entry.Tag, database);
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(KeyOperationFormat.ValueLengthOffset), entry.OperationLength - head.Length);
        return head;
    }

    /// <summary>A stored zero contradicts nothing, because lost blocks read as zeros.</summary>
    private static int Distance(ReadOnlySpan<byte> guess, ReadOnlySpan<byte> stored)
    {
        var distance = 0;
        for (var i = guess.CommonPrefixLength(stored); i < guess.Length; i++)
            distance += stored[i] != guess[i] && stored[i] != 0 ? 1 : 0;
        return distance;
    }

    private void Weigh(Lsn lsn, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> index, ReadOnlySpan<byte> values, int offset, int cost)
    {
        if (!KeyOperationView.TryParse(bytes, out var operation))
            return;
        var isPut = operation.Kind == KeyOperationKind.Put;
        var kind = !isPut ? DataEntryKind.Tombstone : operation.HasExpiry ? DataEntryKind.PutWithExpiry : DataEntryKind.Put;
        var entry = new byte[DataEntry.LengthOf(kind, operation.Key.Length)];
        if (entry.Length > index.Length || (isPut && bytes.Length > values.Length))
            return;
        DataEntry.Write(entry, kind, operation.Key, isPut ? offset : 0, isPut ? bytes.Length : 0, lsn, operation.ExpiresAt, operation.Tag);
        cost += 2 * (Distance(entry, index) + (isPut ? Distance(bytes[..^operation.Value.Length], values) : 0));
        if (cost < _bestCost)
            (_best, _bestCost) = (entry, cost);
    }
}
