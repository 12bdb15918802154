using Cluster.Storage.Log.Reading;

namespace Cluster.Shards.Followers;

/// <summary>Whole records, as they are in the log's memory.</summary>
internal sealed class SliceBytes(LogSlice slice) : RecordBytes
{
    public override int Length => slice.Length;

    public override void CopyTo(Span<byte> to) => slice.CopyTo(to);

    public override void Release() => slice.Dispose();
}

/// <summary>A part of the slice's first record. Takes over a reference.</summary>
internal sealed class PartBytes(SharedSlice slice, int offset, int length) : RecordBytes
{
    public override int Length => length;

    public override void CopyTo(Span<byte> to) => slice.Slice.Range(0).Slice(offset, length).CopyTo(to);

    public override void Release() => slice.Release();
}
