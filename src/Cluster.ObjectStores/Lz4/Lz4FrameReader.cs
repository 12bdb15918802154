using Cluster.Storage.Archive.Lz4;
using K4os.Compression.LZ4.Streams;
using K4os.Compression.LZ4.Streams.Abstractions;

namespace Cluster.ObjectStores.Lz4;

/// <summary>
/// Reads consecutive LZ4 frames to the end of the source, which stays open. Damage and truncation throw <see cref="Lz4Exception"/>.
/// Memory is bounded by two blocks, whatever the input. Blocks its caller.
/// </summary>
internal sealed class Lz4FrameReader(Stream source) : ForwardStream
{
    private readonly ILZ4FrameReader _frames = LZ4Frame.Decode(source, leaveOpen: true);
    private bool _anyFrame;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty)
            return 0;
        try
        {
            // The library also returns 0 at an empty block, before it has verified the checksum. Continue until the source ends.
            while (_frames.OpenFrame())
            {
                _anyFrame = true;
                if (_frames.ReadManyBytes(buffer, interactive: true) is > 0 and var count)
                    return count;
            }

            return _anyFrame ? 0 : throw Error(Lz4Problem.Truncated, "the source is empty");
        }
        catch (EndOfStreamException error)
        {
            throw Error(Lz4Problem.Truncated, "the source ends within a frame", error);
        }
        catch (Exception error) when (error is InvalidDataException or NotImplementedException)
        {
            throw Error(Lz4Problem.Damaged, error.Message, error);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException and not ObjectDisposedException)
        {
            throw Error(Lz4Problem.Damaged, "a block is too long or cannot be decoded", error);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _frames.Dispose();
        base.Dispose(disposing);
    }

    private Lz4Exception Error(Lz4Problem problem, string reason, Exception? inner = null) =>
        new(problem, _frames.GetBytesRead(), reason, inner);
}
