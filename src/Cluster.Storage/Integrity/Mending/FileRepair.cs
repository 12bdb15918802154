using System.Buffers;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Both sides of a repair of one replica's files (docs/design/damage.md). Any thread. The methods block, and throw an
/// <see cref="ObjectDisposedException"/> if a merge or a closing takes a file away meanwhile.
/// </summary>
internal abstract class FileRepair
{
    /// <summary>What an answer may hold beyond the range itself: its sender has other extents, and other garbage.</summary>
    private const int SurplusBytes = 4 << 20;

    private protected FileRepair(IFileLayer files) => Files = files;

    private protected IFileLayer Files { get; }

    /// <summary>What other replicas must send for the exact bytes of the range.</summary>
    public static RepairQuery QueryFor(DamagedRange range) => new(
        range.Extent.Kind == ExtentKind.Batches ? RepairQueryKind.Records : RepairQueryKind.Operations,
        range.Extent.First,
        range.Extent.Last,
        (int)Math.Min(int.MaxValue, (2L * range.Bytes) + SurplusBytes));

    /// <summary>The records that wrote the unreadable values of a section. Null if any record of the range may be needed.</summary>
    public static SortedSet<Lsn>? Lacking(DamagedRange range) =>
        range.Extent.Kind == ExtentKind.Section && range.File.Load(range.Extent) is var image
            && ExtentImage.HasValidIndex(image.Bytes.Span, out _)
            ? [.. SectionRebuild.Operations(image).Where(static copy => !copy.IsVerified).Select(static copy => copy.Lsn)]
            : null;

    public virtual RepairAnswer Answer(RepairQuery query)
    {
        var answer = new ArrayBufferWriter<byte>();
        foreach (var copy in query.Kind == RepairQueryKind.LiveValues ? [] : Copies(query, except: null))
            copy.AddTo(answer);
        return new RepairAnswer(query, Lsn.None, Lsn.None, answer.WrittenMemory);
    }

    /// <summary>Restores the bytes of the range in place, if this replica and the answers have all their parts.</summary>
    public void Mend(DamagedRange range, IEnumerable<RepairAnswer> answers)
    {
        var image = range.File.Load(range.Extent);
        if (range.IsOver)
            return;
        var query = QueryFor(range);
        var copies = answers.Where(answer => answer.Query == query).SelectMany(static answer => Copy.ReadAll(answer.Copies))
            .Concat(Copies(query, range.Extent));
        var bytes = range.Extent.Kind switch
        {
            ExtentKind.Batches => BatchRebuild.TryCorrect(image) ?? RebuildBatches(range, image, [.. copies]),
            ExtentKind.Section => SectionRebuild.TryRebuild(image, [.. copies]),
            _ => range.Extent.Head,
        };
        if (bytes is null || (!image.IsIntact && !range.IsUnsynced && image.Bytes.Span.SequenceEqual(bytes)))
            return;
        range.File.Mend(Files, range, bytes);
        Mended();
    }

    /// <summary>The extents that may hold records of that range, or their operations.</summary>
    private protected IEnumerable<(CheckedFile File, Extent Extent)> Places(Lsn first, Lsn last) =>
        FilesOf(first, last).SelectMany(file => file.Extents.All.Where(extent => extent.Overlaps(first, last)), static (a, b) => (a, b));

    private protected abstract IEnumerable<CheckedFile> FilesOf(Lsn first, Lsn last);

    /// <summary>The offsets within the extent that its puts must keep. Empty if they may move; null if they are not known.</summary>
    private protected abstract List<int>? FixedPuts(CheckedFile segment, Extent extent);

    private protected virtual IEnumerable<Copy> RecordsInMemory(Lsn first, Lsn last) => [];

    private protected virtual void Mended()
    {
    }

    private IEnumerable<Copy> Copies(RepairQuery query, Extent? except)
    {
        var (wantsRecords, bytes, through) = (query.Kind == RepairQueryKind.Records, 0L, Lsn.None);
        foreach (var (file, extent) in Places(query.First, query.Last))
        {
            if ((bytes >= query.BytesMax && extent.First > through) || (wantsRecords && extent.Kind == ExtentKind.Section))
                continue;
            through = bytes < query.BytesMax ? extent.Last : through;
            IEnumerable<Copy> copies = [];
            if (extent != except && file.Load(extent) is var image)
            {
                copies = extent.Kind == ExtentKind.Section ? SectionRebuild.Operations(image)
                    : BatchRebuild.Records(image).SelectMany(found => wantsRecords ? [found.Record] : found.Record.Operations());
            }

            if (wantsRecords)
                yield return Copy.OfStart(extent);
            if (wantsRecords && extent.Damage is not null)
                copies = copies.Concat(RecordsInMemory(extent.First, extent.Last));
            foreach (var copy in copies.Where(copy => copy.Lsn >= query.First && copy.Lsn <= query.Last))
            {
                bytes += copy.Bytes.Length;
                yield return copy;
            }
        }
    }

    private byte[]? RebuildBatches(DamagedRange range, ExtentImage image, IReadOnlyList<Copy> copies)
    {
        if (BatchRebuild.ChooseRecords(image, copies) is not var (records, digestBefore))
            return null;
        var segment = range.File;
        var rest = BatchRebuild.Borrow(image.Extent, segment.SegmentId, records, digestBefore);
        if (rest.First < range.Rest.First)
            range.Rest = rest;
        if (rest.First > image.Extent.First || BatchRebuild.HeaderCount(image, records) is not { } headers)
            return null;
        var starts = image.Extent.BatchStarts;
        if (starts is null && (headers == 1 || headers == records.Length ? [] : FixedPuts(segment, image.Extent)) is { } puts)
            starts = BatchRebuild.PlaceHeaders(image, records, puts);
        return starts?.Count == headers ? BatchRebuild.Assemble(image, segment.SegmentId, records, starts) : null;
    }
}
