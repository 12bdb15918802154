using System.Buffers;
using System.IO.Pipelines;
using Cluster.Buckets;
using Cluster.Node.Configuration;
using MongoDB.Bson;

namespace Cluster.Node.CommandLine;

/// <summary>Inserts NDJSON in transactions of bounded size. A failure leaves a prefix of the lines, and reports its bounds.</summary>
internal sealed class BucketImport(BucketTarget target, TextWriter errors)
{
    private const int TransactionBytes = 2 << 20;
    private const int LineBytesMax = 128 << 20;

    private readonly BsonArray _pending = [];
    private readonly List<long> _pendingLines = [];
    private long _pendingBytes;
    private long _line;
    private long _committedLine;
    private long _imported;

    /// <summary>Returns the number of documents.</summary>
    public async Task<long> RunAsync(Stream input, CancellationToken cancellation)
    {
        try
        {
            await ReadAsync(input, cancellation).ConfigureAwait(false);
            return _imported;
        }
        catch
        {
            if (_imported > 0) errors.WriteLine($"cluster: lines 1 to {_committedLine} were imported");
            if (target.IsInDoubt && _pendingLines is [.., var last])
            {
                errors.WriteLine($"cluster: lines {_committedLine + 1} to {last} are in doubt: the bucket has gained either {_imported} "
                    + $"or {_imported + _pending.Count} documents; count them before you resume");
            }

            throw;
        }
    }

    private async Task ReadAsync(Stream input, CancellationToken cancellation)
    {
        using var progress = new ProgressLine(errors);
        var reader = PipeReader.Create(input, new StreamPipeReaderOptions(bufferSize: 1 << 20));
        for (bool isEnd = false; !isEnd;)
        {
            // A read of the standard input ignores its token.
            var read = await reader.ReadAsync(cancellation).AsTask().WaitAsync(cancellation).ConfigureAwait(false);
            var rest = read.Buffer;
            for (; rest.PositionOf((byte)'\n') is { } end; rest = rest.Slice(end).Slice(1)) Add(rest.Slice(0, end));
            if (rest.Length > LineBytesMax) throw new SettingsException($"line {_line + 1} is longer than 128 MiB");
            isEnd = read.IsCompleted;
            if (isEnd) Add(rest);
            reader.AdvanceTo(rest.Start, rest.End);
            if (!isEnd && _pendingBytes < TransactionBytes) continue;
            await CommitAsync().ConfigureAwait(false);
            if (input.CanSeek) progress.Show($"{_imported} documents", input.Position, input.Length);
            else progress.Show($"{_imported} documents");
        }
    }

    private async Task CommitAsync()
    {
        try
        {
            await target.RunAsync("insert", new BsonDocument("documents", _pending), print: _ => { }).ConfigureAwait(false);
        }
        catch (BucketException e) when (e.DocumentIndex is { } index)
        {
            throw new SettingsException($"line {_pendingLines[index]}: {e.Message}");
        }

        (_imported, _committedLine, _pendingBytes) = (_imported + _pending.Count, _line, 0);
        _pending.Clear();
        _pendingLines.Clear();
    }

    private void Add(ReadOnlySequence<byte> line)
    {
        (_line, _pendingBytes) = (_line + 1, _pendingBytes + line.Length);
        try
        {
            _pending.AddRange(JsonDocuments.ReadAll(line.IsSingleSegment ? line.First : line.ToArray()));
            while (_pendingLines.Count < _pending.Count) _pendingLines.Add(_line);
        }
        catch (BucketException e)
        {
            throw new SettingsException($"line {_line}: expected one JSON object per line: {e.Message}");
        }
    }
}
