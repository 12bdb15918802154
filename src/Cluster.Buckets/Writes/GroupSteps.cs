using Cluster.Buckets.Replication;

namespace Cluster.Buckets.Writes;

/// <summary>How much the steps of one commit may take.</summary>
internal readonly record struct StepLimits(int Count, int Bytes);

/// <summary>
/// The states between the writes of a group, which an undo reads (docs/formats/page-log.md#steps). A step has the pages that one write
/// has changed, each as a delta from the state before that write.
/// </summary>
internal sealed class GroupSteps(PageTransaction pages, StepLimits limits)
{
    private const int PageBytesMax = sizeof(int) + sizeof(ushort) + PageDelta.SizeMax;

    private readonly List<byte[]> _steps = [];
    private int _bytes;

    /// <summary>Page 0 as the last step has it. The transaction's own gets its catalog only at the commit.</summary>
    private Page? _firstPage;

    public IReadOnlyList<byte[]> All => _steps;

    /// <summary>Whether the changes since the savepoint fit into a further step.</summary>
    public bool HasRoom => _steps.Count < limits.Count && _bytes + (pages.UnsavedPages.Count + 1L) * PageBytesMax <= limits.Bytes;

    /// <summary>Changes <paramref name="changed"/> from the state before the step to that after it.</summary>
    /// <param name="changed">The pages in which that state differs from the last commit.</param>
    public static void Apply(byte[] step, IPageReader committed, Dictionary<int, Page> changed)
    {
        using var reader = new BinaryReader(new MemoryStream(step));
        while (reader.BaseStream.Position < step.Length)
        {
            int id = reader.ReadInt32();
            if (!changed.TryGetValue(id, out var basis)) basis = id < committed.PageCount ? committed.Read(id) : PageDelta.Zeros;
            var page = basis.CopyTo(Page.Uninitialized());
            PageDelta.Apply(reader, page.Bytes);
            changed[id] = page;
        }
    }

    /// <summary>Makes a step of the changes since the savepoint, if there are any. Call it just before the savepoint moves.</summary>
    public void Add(Catalog catalog)
    {
        if (pages.UnsavedPages.Count == 0) return;
        using var step = new MemoryStream();
        using var writer = new BinaryWriter(step);
        var first = FinishFirstPage(catalog);
        Write(0, first, _firstPage ?? pages.ReadSaved(0));
        _firstPage = first;
        foreach (int id in pages.UnsavedPages.Where(id => id != 0)) Write(id, pages.Read(id), pages.ReadSaved(id));
        _steps.Add(step.ToArray());
        _bytes += _steps[^1].Length;

        // The step has this write's marks, so the next state shows only its own.
        if (new RewriteMarks(new MetaPage(first)).AreOfItsCommit) new RewriteMarks(pages.Meta).Clear();

        void Write(int id, Page page, Page? basis)
        {
            writer.Write(id);
            PageDelta.Write(page.Bytes, (basis ?? PageDelta.Zeros).Bytes, writer);
        }
    }

    /// <summary>A copy of page 0 as a commit at this point would write it.</summary>
    private Page FinishFirstPage(Catalog catalog)
    {
        var page = pages.Read(0).CopyTo(Page.Uninitialized());
        var meta = new MetaPage(page);
        catalog.Write(meta);
        meta.PageCount = pages.PageCount;
        page.Sequence = pages.After.Sequence;
        return page;
    }
}
