using Cluster.ObjectStores;

namespace Cluster.Sqlite.Restore;

/// <summary>Local copies of many files in one spool. All are added before the first is opened.</summary>
internal sealed class SpooledFiles(string folder, CancellationToken cancellation) : IDisposable
{
    private readonly Spool _spool = new(folder, cancellation);
    private readonly Dictionary<LtxFileInfo, (long Start, long End)> _ranges = [];
    private Stream? _reader;

    public void Add(LtxFileInfo file, Stream content)
    {
        var start = _spool.Bytes;
        content.CopyTo(_spool);
        _ranges.Add(file, (start, _spool.Bytes));
    }

    /// <summary>Null if the file was not added. The stream is valid until the next call.</summary>
    public Stream? Open(LtxFileInfo file)
    {
        if (!_ranges.TryGetValue(file, out var range))
            return null;
        _reader ??= _spool.OpenRead();
        _reader.Position = range.Start;
        return new Slice(_reader, range.End);
    }

    public void Dispose()
    {
        _reader?.Dispose();
        _spool.Dispose();
    }

    private sealed class Slice(Stream source, long end) : ForwardStream
    {
        public override bool CanRead => true;

        public override int Read(Span<byte> buffer) => source.Read(buffer[..(int)Math.Min(buffer.Length, end - source.Position)]);
    }
}
