using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Runtime.CompilerServices;
using Cluster.Actors.Slots.Changes;
using Cluster.Shards.Slots.Changes;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// Makes pieces of the JSON lines with which a node of 0.5.0 or older serves the feed of strings. A piece ends with an `upTo` line.
/// A refusal before the first piece is such a line in every release.
/// </summary>
internal static class OlderChangeLines
{
    private const int ReadBytes = 64 << 10;

    /// <param name="prefix">Precedes the message of the other node's error.</param>
    public static async IAsyncEnumerable<FeedPiece> ReadAsync(
        HttpResponseMessage reply, string prefix, long after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var body = await reply.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        var changes = new List<Change>();
        await foreach (var bytes in SplitAsync(body, cancellation).ConfigureAwait(false))
        {
            var line = ChangeLine.Parse(bytes);
            if (line.Children is not null)
            {
                yield return new FeedPiece(new(FeedStage.Ended, after), []);
            }
            else if (line.Error is not null)
            {
                // The oldest releases say only by the status that a refusal is final.
                throw new ChangeFeedException(prefix + line.Error, reply.StatusCode != HttpStatusCode.Conflict && line.Transient != false);
            }
            else if (line.UpTo is { } through)
            {
                yield return new FeedPiece(StringSource.After(through), through > after ? ChangeItems.Write(changes) : []);
                after = through;
                changes.Clear();
            }
            else
            {
                changes.Add(line.ToChange());
            }
        }
    }

    /// <summary>
    /// Each line is valid until the next. A streaming JSON reader would scan a large value from its start again for each piece of it.
    /// </summary>
    private static async IAsyncEnumerable<ReadOnlySequence<byte>> SplitAsync(
        Stream body, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var pipe = PipeReader.Create(body, new StreamPipeReaderOptions(bufferSize: ReadBytes));
        try
        {
            for (long searched = 0; ;)
            {
                var read = await pipe.ReadAsync(cancellation).ConfigureAwait(false);
                var rest = read.Buffer;
                while (rest.Slice(searched).PositionOf((byte)'\n') is { } end)
                {
                    yield return rest.Slice(0, end);
                    rest = rest.Slice(end).Slice(1);
                    searched = 0;
                }

                if (read.IsCompleted) yield break;
                searched = rest.Length;
                pipe.AdvanceTo(rest.Start, rest.End);
            }
        }
        finally
        {
            await pipe.CompleteAsync().ConfigureAwait(false);
        }
    }
}
