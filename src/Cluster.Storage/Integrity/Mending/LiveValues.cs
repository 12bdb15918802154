using System.Buffers;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Saves the live values of a range whose exact bytes no replica has any more, because the others have merged its garbage away.
/// Invariant: a key that points into the range at this replica's commit LSN c has had one value from the range's last LSN to c. So a
/// value that another replica had for it at any LSN in between is that value.
/// </summary>
internal sealed class LiveValues(KeyState state)
{
    private const int NamedKeysMax = 10;
    private const int NameBytesMax = 100;

    /// <summary>The locations of the committed values in those extents, in order. Visits every key of the shard.</summary>
    public ILookup<Extent, ValueLocation> In(IEnumerable<(CheckedFile File, Extent Extent)> places)
    {
        var (files, extents) = (new Dictionary<uint, CheckedFile>(), new HashSet<Extent>());
        foreach (var (file, extent) in places)
        {
            files[file.Number] = file;
            extents.Add(extent);
        }

        return (extents.Count == 0 ? [] : state.Directory.AllLocations())
            .Select(location => (Location: location, Extent: files.GetValueOrDefault(location.File)?.Extents.At(location.Offset)))
            .Where(value => value.Extent is not null && extents.Contains(value.Extent))
            .OrderBy(static value => value.Location.Offset)
            .ToLookup(static value => value.Extent!, static value => value.Location);
    }

    public RepairAnswer Answer(RepairQuery query, List<(CheckedFile File, Extent Extent)> places)
    {
        var before = state.CommitLsn;
        var live = In(places);
        var after = state.Committing;
        var (answer, through) = (new ArrayBufferWriter<byte>(), Lsn.None);
        foreach (var (file, extent) in places.Where(place => live.Contains(place.Extent)))
        {
            if (answer.WrittenCount < query.BytesMax)
                through = extent.Last;
            else if (extent.First > through)
                continue;
            var image = file.Load(extent);
            foreach (var location in live[extent])
            {
                var at = (int)(location.Offset - extent.Start);
                if (image.Trusts(at, location.Length))
                    new Copy(Lsn.None, image.Bytes.Slice(at, location.Length), true).AddTo(answer);
                else if (new byte[location.Length] is var bytes && extent.Damage?.TryCopySalvaged(location.Offset, bytes) == true)
                    new Copy(Lsn.None, bytes, true).AddTo(answer);
            }
        }

        return new RepairAnswer(query, before, after, answer.WrittenMemory);
    }

    /// <summary>Keeps the answers' copies of the values that cannot be read here, and notes whether any is still missing.</summary>
    /// <param name="hinted">Keys that may lie in the range, from another file.</param>
    public void Salvage(
        DamagedRange range, ExtentImage image, IEnumerable<RepairAnswer> answers, ValueFiles files, IEnumerable<byte[]> hinted)
    {
        var (extent, commit) = (range.Extent, state.CommitLsn);
        if (extent.Last > commit)
            return;
        var missing = In([(range.File, extent)])[extent]
            .Where(location => !image.Trusts((int)(location.Offset - extent.Start), location.Length) && !range.HasSalvaged(location.Offset))
            .ToDictionary(
                static location => location,
                location => Locate(image.Bytes.Span[(int)(location.Offset - extent.Start)..], out var key) == location
                    ? key.ToArray() : null);
        foreach (var answer in answers.Where(answer => answer.CommitBefore >= extent.Last && answer.CommitAfter <= commit))
        {
            foreach (var copy in Copy.ReadAll(answer.Copies))
            {
                if (Locate(copy.Bytes.Span, out _) is { } location && location.Length == copy.Bytes.Length && missing.Remove(location))
                    range.Salvage(location.Offset, copy.Bytes.Span);
            }
        }

        foreach (var location in missing.Keys.ToArray())
        {
            var own = image.Bytes.Span.Slice((int)(location.Offset - extent.Start), location.Length);
            if (IsHeadOfNextPage(own, location) && missing.Remove(location))
                range.Salvage(location.Offset, own);
        }

        foreach (var key in hinted)
        {
            if (state.Directory.TryFind(state.Hash(key), out var location) && missing.ContainsKey(location))
                missing[location] = key;
        }

        var strings = new Lazy<Dictionary<PageOwner, string>>(() => NamesOfLargeStrings(files));
        var names = missing.Values.Select(key => key is null ? "(name lost)"
            : PageKey.Is(key) && strings.Value.TryGetValue(PageOwner.Read(key.AsSpan(sizeof(long))), out var name) ? name
            : state.Hash(key).IsHidden ? "(a page of a collection, database or bucket)" : Quote(SpaceKeys.NameOf(key)));
        range.Loss = missing.Count == 0 ? ""
            : $"{missing.Count} values cannot be read: {string.Join(", ", names.Distinct().Take(NamedKeysMax))}";
        range.Missing = missing;
        range.IsSalvaged = missing.Count == 0;
    }

    private static string Quote(ReadOnlySpan<byte> key) => '"' + string.Concat(key[..Math.Min(key.Length, NameBytesMax)].ToArray()
        .Select(static code => code is < 32 or > 126 or (byte)'"' or (byte)'\\' ? $"\\x{code:x2}" : $"{(char)code}")) + '"';

    /// <summary>
    /// Whether the directory vouches for the head of a string that is unchanged since its SET. Damage to its base often leaves it without a
    /// checksum too, and without it nothing could delete that page.
    /// </summary>
    private bool IsHeadOfNextPage(ReadOnlySpan<byte> bytes, ValueLocation location)
    {
        if (location.Tag != StringHead.Tag || !KeyOperationView.TryParse(bytes, out var put) || put.Length != location.Length
            || put is not { Tag: StringHead.Tag, Value: { Length: StringHead.Bytes } and [StringHead.Version, > 0 and <= 16, ..] })
            return false;
        var head = StringHead.Read(put.Value);
        var (key, page) = (state.FindCommitted(state.Hash(put.Key)), state.FindCommitted(state.Hash(head.Base.Span)));
        var implied = new StringHead(head.Owner, head.PageBits, page.PageBytes, page.PageBytes);
        return key.Location == location && key.ExpiresAt == put.ExpiresAt
            && page.Location.File == location.File && page.Location.Offset == location.Offset + location.Length
            && state.Directory.Live!.PagesOf(head.Owner).Size.Entries == 1
            && put.Value.SequenceEqual(implied.Write(stackalloc byte[StringHead.Bytes]));
    }

    /// <summary>By the owners of their pages. A head that cannot be read is named by the loss of its own range.</summary>
    private Dictionary<PageOwner, string> NamesOfLargeStrings(ValueFiles files)
    {
        var names = new Dictionary<PageOwner, string>();
        foreach (var location in state.Directory.AllLocations().Where(static location => location.Tag == StringHead.Tag))
        {
            try
            {
                var bytes = new byte[location.Length];
                if (files.TryRead(location, 0, bytes) && KeyOperationView.TryParse(bytes, out var head))
                    names[StringHead.Read(head.Value).Owner] = Quote(SpaceKeys.NameOf(head.Key));
            }
            catch (StorageException e) when (e.Notice is not null)
            {
                // The read has reported that damage.
            }
        }

        return names;
    }

    private ValueLocation? Locate(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> key)
    {
        key = default;
        return KeyOperationView.TryParse(bytes, out var operation)
            && state.Directory.TryFind(state.Hash(key = operation.Key), out var found) ? found : null;
    }
}
