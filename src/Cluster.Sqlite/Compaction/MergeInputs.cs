using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Compaction;

/// <summary>The open inputs of a merge. Too many files are merged in groups first, which bounds memory and connections.</summary>
internal sealed class MergeInputs(Func<LtxFileInfo, Task<Stream>> open, string? temporaryFolder, CancellationToken cancellation)
    : IDisposable
{
    private const int FanIn = 32;

    private readonly Stack<IDisposable> _owned = new();

    /// <summary>The merge is valid until this object is disposed. Blocks.</summary>
    public LtxMerge Open(LtxFileInfo[] files)
    {
        // The first file may be a large snapshot, so it never goes through a scratch file.
        var groupLength = files.Length - 1 <= FanIn ? 1 : Math.Max(FanIn, (files.Length / FanIn) + 1);
        var rest = files[1..].Chunk(groupLength).Select(group => group is [var file] ? OpenFile(file) : MergeGroup(group)).ToList();
        return new LtxMerge([OpenFile(files[0]), .. rest]);
    }

    public void Dispose()
    {
        while (_owned.TryPop(out var owned))
            owned.Dispose();
    }

    private LtxDecoder OpenFile(LtxFileInfo file)
    {
        try
        {
            var decoder = Own(new LtxDecoder(Own(open(file).GetAwaiter().GetResult())));
            file.CheckName(decoder.Header);
            return decoder;
        }
        catch (LtxException error)
        {
            throw error.In(file);
        }
    }

    private LtxDecoder MergeGroup(LtxFileInfo[] group)
    {
        var spool = Own(new Spool(temporaryFolder, cancellation));
        using (var inputs = new MergeInputs(open, temporaryFolder, cancellation))
            inputs.Open(group).WriteTo(spool, temporaryFolder, cancellation);
        return Own(new LtxDecoder(Own(spool.OpenRead())));
    }

    private T Own<T>(T resource)
        where T : IDisposable
    {
        _owned.Push(resource);
        return resource;
    }
}
