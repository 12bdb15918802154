using System.Runtime.InteropServices;

namespace Cluster.Buckets.Pages;

/// <summary>Names one committed state. The default is the empty bucket, from which every history descends.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct CommitId(long Generation, long Sequence);

/// <summary>Page 0, which every commit changes: the page count, the recent generations and the catalog of the document layer.</summary>
internal readonly struct MetaPage(Page page)
{
    public const int GenerationsMax = 192;
    public const int CatalogSize = Page.Size - CatalogOffset;

    private const int GenerationsOffset = 40;
    private const int CatalogOffset = GenerationsOffset + GenerationsMax * 16;

    public ref int PageCount => ref page.Field<int>(32);

    public ref int FreeCount => ref page.Field<int>(36);

    public ref int FirstFree => ref page.Next;

    /// <summary>In a header field that page 0 does not use, and which earlier releases therefore keep.</summary>
    public ref byte Mapping => ref page.Level;

    public Span<byte> Catalog => page.Bytes.AsSpan(CatalogOffset);

    public CommitId Commit => new(Generations[0].Generation, page.Sequence);

    /// <summary>The first commit of each generation, newest first.</summary>
    private Span<CommitId> Generations => MemoryMarshal.Cast<byte, CommitId>(page.Bytes.AsSpan(GenerationsOffset..CatalogOffset));

    public void Record(CommitId commit)
    {
        if (Commit.Generation == commit.Generation) return;
        Generations[..^1].CopyTo(Generations[1..]);
        Generations[0] = commit;
    }

    /// <summary>Whether the commit is this state or a known ancestor of it.</summary>
    public bool DescendsFrom(CommitId commit)
    {
        if (commit == default) return true;
        if (commit.Sequence > page.Sequence) return false;
        foreach (var first in Generations)
            if (first.Sequence <= commit.Sequence) return first.Sequence > 0 && first.Generation == commit.Generation;
        return false;
    }
}
