using Cluster.Storage.Integrity;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// The input of a merge: a contiguous run of data files and, if the run reaches the end of the merged prefix, the oldest unmerged segments.
/// The plan holds references that keep them readable.
/// </summary>
internal sealed class MergePlan
{
    /// <summary>All live data files at planning time, sorted by range.</summary>
    public required DataFile[] Live { get; init; }

    /// <summary>Where the run begins among <see cref="Live"/>.</summary>
    public required int Start { get; init; }

    public required int Count { get; init; }

    /// <summary>A prefix of the unmerged log.</summary>
    public required Segment[] Segments { get; init; }

    /// <summary>The estimated output size.</summary>
    public required long LiveBytes { get; init; }

    /// <summary>Damage in the input that is not read. Its live values come from the directory (<see cref="DamageRewrite"/>).</summary>
    public DamagedRange[] Skipped { get; set; } = [];

    /// <summary>Replaces the manifest's sessions, slots, terms and control records, and those of the records that it covers.</summary>
    public ShardManifest? State { get; init; }

    public IEnumerable<CheckedFile> Inputs =>
        Live.Skip(Start).Take(Count).Select(static file => file.Checked).Concat(Segments.Select(static segment => segment.Checked));

    public ReadOnlySpan<DataFile> Files => Live.AsSpan(Start, Count);

    public ReadOnlySpan<DataFile> Older => Live.AsSpan(0, Start);

    public ReadOnlySpan<DataFile> Newer => Live.AsSpan(Start + Count);

    /// <summary>First LSN of the range that the output covers.</summary>
    public Lsn First => Count > 0 ? Live[Start].Info.First : Segments[0].First;

    public Lsn Last => Segments.Length > 0 ? Segments[^1].Last : Live[Start + Count - 1].Info.Last;

    public long Bytes
    {
        get
        {
            long bytes = 0;
            foreach (var file in Files)
                bytes += file.Info.Bytes;
            foreach (var segment in Segments)
                bytes += segment.WrittenBytes;
            return bytes;
        }
    }

    public MergeSources Sources
    {
        get
        {
            var numbers = new uint[Count];
            for (var i = 0; i < Count; i++)
                numbers[i] = Files[i].Number;
            return new MergeSources(Segments.Length > 0 ? (uint)Segments[^1].Number : 0, numbers);
        }
    }

    /// <summary>Returns false, holding nothing, if any input is gone.</summary>
    public bool TryAcquire()
    {
        var held = 0;
        while (held < Count + Segments.Length && (held < Count ? Files[held].TryAcquire() : Segments[held - Count].TryAcquire()))
            held++;
        if (held == Count + Segments.Length)
            return true;
        Release(held);
        return false;
    }

    public void Release() => Release(Count + Segments.Length);

    private void Release(int held)
    {
        for (var i = 0; i < held; i++)
        {
            if (i < Count)
                Files[i].Release();
            else
                Segments[i - Count].Release();
        }
    }
}
