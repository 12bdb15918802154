using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Usage;

/// <summary>
/// The size of the committed keys of clients, with their pages (C60). The directory reports each change, so opening a store rebuilds it.
/// For the directory's writer.
/// </summary>
internal sealed class LiveData(EpochDomain epochs)
{
    private DataSize[] _spaces = new DataSize[1];
    private DataSize _pages;

    /// <summary>An entry for each owner of pages. Its location is no place in a file: see <see cref="Pack"/>.</summary>
    public KeyDirectory Owners { get; } = new(epochs);

    public ReplacedValues Replaced { get; } = new();

    /// <summary>All entries but the system keys, whether live or not.</summary>
    public long Entries { get; private set; }

    /// <summary>Of the system keys, such as the logs of SQLite databases and buckets. No other measure here counts them.</summary>
    public long SystemBytes { get; private set; }

    /// <summary>The owners of pages that have no marker, less the keys that own pages. Above 0, some pages belong to nothing.</summary>
    public long SurplusOwners { get; private set; }

    /// <summary>While a flushed database still has heads, no page counts, because any may be theirs.</summary>
    public DataSize Measure(DatabaseTable databases, bool hasFlushedHeads = false)
    {
        DataSize keys = default, pages = hasFlushedHeads ? default : _pages;
        for (var space = 0; space < _spaces.Length; space++)
        {
            if (_spaces[space].Entries == 0)
                continue;
            if (databases.DatabaseOf(space) != DatabaseTable.None)
                keys += _spaces[space];
            else if (_spaces[space].Heads > 0)
                pages = default;
        }

        return keys + pages;
    }

    /// <summary>The owners with the LSN 0 are the shard's own. Any thread.</summary>
    public (DataSize Size, bool IsLive) PagesOf(PageOwner owner) => Owners.TryFind(PageKey.HashOf(owner), out var packed)
        ? Unpack(packed)
        : (default, owner.Lsn != 0);

    /// <summary>The default location stands for no value.</summary>
    public void Change(in KeyHash hash, ValueLocation before, ValueLocation after)
    {
        Replaced.Add(hash, before);
        if (before.Tag != after.Tag && !hash.IsPage && !hash.IsMarker)
            SurplusOwners += DataSize.HeadsAt(before) - DataSize.HeadsAt(after);
        if (hash.IsSystem)
            SystemBytes += after.Length - before.Length;
        if (hash.IsSystem || (before.Length == after.Length && before.Tag == after.Tag && before.HasExpiry == after.HasExpiry))
            return;
        var growth = DataSize.Of(hash, after) - DataSize.Of(hash, before);
        Entries += growth.Entries;
        if (hash.IsHidden)
        {
            ChangeOwner(hash, growth);
            return;
        }

        if (hash.Space >= _spaces.Length)
            Array.Resize(ref _spaces, hash.Space + 1);
        _spaces[hash.Space] += growth;
    }

    public void Clear()
    {
        Array.Clear(_spaces);
        Owners.Clear();
        Replaced.Clear();
        (_pages, Entries, SystemBytes) = (default, 0, 0);
        SurplusOwners = 0;
    }

    private static ValueLocation Pack(in DataSize pages, bool isLive) =>
        new((uint)pages.Entries, (uint)pages.Bytes, (int)(pages.Bytes >> 32), hasExpiry: !isLive);

    private static (DataSize, bool) Unpack(ValueLocation packed) =>
        (DataSize.OfPages(((long)packed.Length << 32) | packed.Offset, packed.File), !packed.HasExpiry);

    /// <summary>A store that opens may meet a marker before its pages.</summary>
    private void ChangeOwner(in KeyHash hash, in DataSize growth)
    {
        var owner = PageKey.OwnerOf(hash);
        if (owner == ReplacedValues.ReplyOwner)
            Replaced.CountReplies(growth.Entries);
        if (owner.Lsn == 0)
            return;
        var key = PageKey.HashOf(owner);
        Owners.TryFindAsWriter(key, out var packed, out _);
        var (size, isLive) = Unpack(packed);
        if (isLive && size.Entries > 0)
            SurplusOwners--;
        if (isLive)
            _pages -= size;
        if (hash.IsMarker)
            isLive = growth.Entries < 0;
        else
            size += growth;
        if (isLive)
            _pages += size;
        if (isLive && size.Entries > 0)
            SurplusOwners++;
        if (isLive && size.Entries == 0)
            Owners.Remove(key);
        else
            Owners.Put(key, Pack(size, isLive));
    }
}
