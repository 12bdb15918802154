using System.Text;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>Inserts JSON in transactions of bounded size. A failure leaves a prefix of the documents, and reports its bounds.</summary>
internal sealed class BucketImport(BucketTarget target, TextWriter errors)
{
    private const int TransactionBytes = 2 << 20;
    private const int DocumentTextMax = 128 << 20;

    /// <summary>How long a document from a pipe waits for others.</summary>
    private const int LingerMillis = 500;

    private readonly JsonDocuments _reader = new();
    private readonly List<(BsonDocument Document, long Line, long? EndLine)> _pending = [];
    private long _pendingBytes;
    private long _dueAt;
    private int _sent;
    private long _imported;

    /// <summary>Null if the imported documents end within a line or an array.</summary>
    private long? _committedLine = 0;

    /// <summary>Returns the number of documents.</summary>
    public async Task<long> RunAsync(Stream input, CancellationToken cancellation)
    {
        try
        {
            await ReadAsync(input, cancellation).ConfigureAwait(false);
            return _imported;
        }
        catch (Exception e)
        {
            if (_imported > 0) errors.WriteLine($"cluster: {Range(0, _committedLine, 0, _imported)} were imported");
            if (target.IsInDoubt && _sent > 0)
            {
                errors.WriteLine($"cluster: {Range(_committedLine, _pending[_sent - 1].EndLine, _imported, _imported + _sent)} are in "
                    + $"doubt: the bucket has gained either {_imported} or {_imported + _sent} documents; count them before you resume");
            }
            else if (e is OperationCanceledException && _pending is [var first, ..])
            {
                errors.WriteLine($"cluster: interrupted; document {_imported + 1} in line {first.Line} and later ones were not imported");
            }

            if (e is DecoderFallbackException) throw new SettingsException("the text begins as UTF-16, but is damaged or cut off");
            throw;
        }
    }

    private static string Range(long? afterLine, long? lastLine, long after, long last) =>
        afterLine is null || lastLine is null ? $"documents {after + 1} to {last}" : $"lines {afterLine + 1} to {lastLine}";

    private async Task ReadAsync(Stream input, CancellationToken cancellation)
    {
        using var progress = new ProgressLine(errors);
        byte[] buffer = new byte[1 << 20];
        int filled = await input.ReadAtLeastAsync(buffer.AsMemory(0, 2), 2, throwOnEndOfStream: false, cancellation)
            .AsTask().WaitAsync(cancellation).ConfigureAwait(false);
        var text = input;
        if (buffer is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..])
        {
            // Windows PowerShell saves text this way. The stream is not disposed, because a failure may leave a read under way.
            var utf16 = new UnicodeEncoding(bigEndian: buffer[0] == 0xFE, byteOrderMark: false, throwOnInvalidBytes: true);
            (text, filled) = (Encoding.CreateTranscodingStream(input, utf16, Encoding.UTF8, leaveOpen: true), 0);
        }

        for (int count = -1; count != 0;)
        {
            if (filled >= DocumentTextMax) throw new SettingsException($"line {_reader.Line}: a document has more than 128 MiB of text");
            if (filled == buffer.Length) Array.Resize(ref buffer, 2 * filled);
            // A read of the standard input ignores its token.
            var reading = text.ReadAsync(buffer.AsMemory(filled), cancellation).AsTask().WaitAsync(cancellation);
            if (!input.CanSeek && _pending.Count > 0) await CommitIfSlowAsync(reading).ConfigureAwait(false);
            filled += count = await reading.ConfigureAwait(false);
            ReadOnlyMemory<byte> rest = buffer.AsMemory(0, filled);
            while (TryAdd(ref rest, isEnd: count == 0))
                if (_pendingBytes >= TransactionBytes) await CommitAsync().ConfigureAwait(false);
            if (rest.Length < filled) rest.CopyTo(buffer);
            filled = rest.Length;
            if (input.CanSeek) progress.Show($"{_imported} documents", input.Position, input.Length);
            else progress.Show($"{_imported} documents");
        }

        await CommitAsync().ConfigureAwait(false);
    }

    private async Task CommitIfSlowAsync(Task reading)
    {
        var left = TimeSpan.FromMilliseconds(Math.Max(0, _dueAt - Environment.TickCount64));
        await reading.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!reading.IsCompleted || Environment.TickCount64 >= _dueAt) await CommitAsync().ConfigureAwait(false);
    }

    private bool TryAdd(ref ReadOnlyMemory<byte> rest, bool isEnd)
    {
        int before = rest.Length;
        if (_reader.Read(ref rest, isEnd) is not { } document) return false;
        if (_pending.Count == 0) (_pendingBytes, _dueAt) = (0, Environment.TickCount64 + LingerMillis);
        _pending.Add((document, _reader.Line, _reader.EndLine));
        _pendingBytes += before - rest.Length;
        return true;
    }

    /// <summary>Sends less at once to a node that has too little memory.</summary>
    private async Task CommitAsync()
    {
        int most = _pending.Count;
        do
        {
            _sent = Math.Min(most, _pending.Count);
            var documents = new BsonArray(_pending.Take(_sent).Select(entry => entry.Document));
            try
            {
                await target.RunAsync("insert", new BsonDocument("documents", documents), print: _ => { }).ConfigureAwait(false);
                if (_sent > 0) (_imported, _committedLine) = (_imported + _sent, _pending[_sent - 1].EndLine);
                _pending.RemoveRange(0, _sent);
            }
            catch (BucketException e) when (BucketTarget.IsTooLarge(e) && _sent > 1)
            {
                most = _sent / 2;
            }
            catch (BucketException e) when ((e.DocumentIndex ?? (BucketTarget.IsTooLarge(e) ? 0 : null)) is { } index)
            {
                throw new SettingsException($"line {_pending[index].Line}: {e.Message} (document {_imported + index + 1})");
            }
        }
        while (_pending.Count > 0);
    }
}
