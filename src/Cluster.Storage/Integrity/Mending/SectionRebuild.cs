using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>Rebuilds a damaged section of a data file from copies of its operations. The proofs are the section's two checksums.</summary>
internal static class SectionRebuild
{
    /// <summary>The operations of a section, as far as they can be told.</summary>
    public static List<Copy> Operations(ExtentImage image)
    {
        var isProven = TryRebuildIndex(image, [], out var bytes);
        var operations = new List<Copy>();
        if (!DataSection.TryRead(bytes, out var section) || section.Length != bytes.Length)
            return operations;
        var lax = section with { First = new Lsn(long.MinValue), Last = new Lsn(long.MaxValue) };
        for (var at = DataSection.Bytes; DataEntry.TryRead(bytes.AsSpan(at..section.ValuesStart), lax, out var entry); at += entry.Length)
        {
            var (start, isKnown) = (section.ValuesStart + entry.Offset, isProven || image.Trusts(at, entry.Length));
            operations.Add(entry.Kind == DataEntryKind.Tombstone
                ? Copy.OfTombstone(entry.Lsn, entry.Key, isKnown)
                : new Copy(entry.Lsn, bytes.AsMemory(start, entry.OperationLength), isKnown && image.Trusts(start, entry.OperationLength)));
        }

        return operations;
    }

    /// <summary>Null if the index stays unknown. The values may still be damaged: the index alone lets the shard open.</summary>
    public static byte[]? TryRebuild(ExtentImage image, IReadOnlyList<Copy> others)
    {
        if (!TryRebuildIndex(image, others, out var bytes))
            return null;
        DataSection.TryRead(bytes, out var section);
        var (byKey, values) = (IndexRebuild.ByKey(others), new List<IEnumerable<Copy>>());
        var databases = DatabasesOf(Operations(image).Concat(others));
        var index = bytes.AsSpan(DataSection.Bytes, section.IndexBytes);
        for (; DataEntry.TryRead(index, section, out var entry); index = index[entry.Length..])
        {
            if (entry.Kind == DataEntryKind.Tombstone)
                continue;
            var (lsn, start, length) = (entry.Lsn, section.ValuesStart + entry.Offset, entry.OperationLength);
            IndexRebuild.HeadOf(entry, bytes.AsSpan(start)).CopyTo(bytes, start);
            var own = new Copy(lsn, bytes.AsMemory(start, length), image.Trusts(start, length));
            var versions = own.IsVerified ? [] : byKey[IndexRebuild.HashOf(entry.Key)].Where(copy => copy.Bytes.Length == length).ToList();
            values.Add([.. versions.Exists(copy => copy.Lsn == lsn) ? versions.Where(copy => copy.Lsn == lsn) : versions, own]);
            if (!own.IsVerified && WithUsualDatabase(own, entry.Key, databases) is { } guess)
                values[^1] = values[^1].Append(guess);
        }

        var chosen = CopyChoice.Find(
            values, all => ~all.Aggregate(~0u, static (sum, value) => Crc32C.Update(sum, value.Span)) == section.ValueChecksum);
        var at = section.ValuesStart;
        foreach (var value in chosen ?? [])
        {
            value.CopyTo(bytes.AsMemory(at));
            at += value.Length;
        }

        return bytes;
    }

    /// <param name="bytes">The section with the proven index, or with the last guess.</param>
    private static bool TryRebuildIndex(ExtentImage image, IReadOnlyList<Copy> others, out byte[] bytes)
    {
        bytes = image.Bytes.ToArray();
        image.Extent.Head.CopyTo(bytes, 0);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, DataSection.Magic);
        if (ExtentImage.HasValidIndex(bytes, out _))
            return true;

        // Either of the header's two lengths gives the other.
        var (rebuild, room) = (new IndexRebuild(image, others), bytes.Length - DataSection.Bytes);
        int[] lengths =
            [BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(16)), room - BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(20))];
        foreach (var indexBytes in lengths.Distinct().Where(length => length > 0 && length <= room))
        {
            foreach (var prefersValues in (ReadOnlySpan<bool>)[false, true])
            {
                image.Bytes[DataSection.Bytes..].CopyTo(bytes.AsMemory(DataSection.Bytes));
                BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(16), indexBytes);
                BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(20), room - indexBytes);
                rebuild.Run(bytes, DataSection.Bytes + indexBytes, prefersValues);
                if (ExtentImage.HasValidIndex(bytes, out _))
                    return true;
            }

            var corrected = bytes.ToArray();
            if (FlippedBit.TryCorrect(corrected.AsSpan(0, DataSection.Bytes + indexBytes), DataSection.Magic)
                && IsProvenByValues(corrected))
            {
                bytes = corrected;
                return true;
            }
        }

        return false;
    }

    /// <summary>For each space, the database of its first verified value.</summary>
    private static Dictionary<int, int> DatabasesOf(IEnumerable<Copy> operations)
    {
        var databases = new Dictionary<int, int>();
        foreach (var copy in operations.Where(static copy => copy.IsVerified))
        {
            if (KeyOperationView.TryParse(copy.Bytes.Span, out var put) && put.Kind == KeyOperationKind.Put && !SpaceKeys.IsHidden(put.Key))
                databases.TryAdd(SpaceKeys.SpaceOf(put.Key), put.Database);
        }

        return databases;
    }

    /// <summary>The index does not repeat a value's database. It is mostly that of its neighbours, or the first of its space.</summary>
    private static Copy? WithUsualDatabase(Copy value, ReadOnlySpan<byte> key, Dictionary<int, int> databases)
    {
        var space = SpaceKeys.SpaceOf(key);
        var first = space % SpaceKeys.LowSpaces is var low && DatabaseTable.FirstSpaceOf(low) == space ? low : DatabaseTable.None;
        var usual = SpaceKeys.IsHidden(key) ? 0 : databases.GetValueOrDefault(space, first);
        if (usual >= DatabaseTable.CountMax || usual == value.Bytes.Span[KeyOperationFormat.DatabaseOffset])
            return null;
        var bytes = value.Bytes.ToArray();
        bytes[KeyOperationFormat.DatabaseOffset] = (byte)usual;
        return value with { Bytes = bytes };
    }

    /// <summary>The second proof for a corrected bit. Nothing in the values vouches for a tombstone.</summary>
    private static bool IsProvenByValues(ReadOnlySpan<byte> bytes)
    {
        if (!ExtentImage.HasValidIndex(bytes, out var section))
            return false;
        var index = bytes[DataSection.Bytes..section.ValuesStart];
        var (count, offset) = (0, 0);
        for (; DataEntry.TryRead(index, section, out var entry); index = index[entry.Length..], count++, offset += entry.OperationLength)
        {
            if (entry.Kind == DataEntryKind.Tombstone || entry.Offset != offset
                || !bytes[(section.ValuesStart + offset)..].StartsWith(IndexRebuild.HeadOf(entry, bytes[(section.ValuesStart + offset)..])))
                return false;
        }

        return index.IsEmpty && count == section.Entries && offset == section.ValueBytes;
    }
}
