using K4os.Compression.LZ4.Streams;
using K4os.Compression.LZ4.Streams.Abstractions;

namespace Cluster.ObjectStores.Lz4;

/// <summary>
/// Compresses into one LZ4 frame of independent blocks with a content checksum. Only <see cref="Finish"/> writes the end mark, so a
/// failure half-way leaves a frame that every reader refuses. Blocks its caller.
/// </summary>
internal sealed class Lz4FrameWriter : ForwardStream
{
    private static readonly LZ4EncoderSettings Settings = new() { BlockSize = 1 << 20, ChainBlocks = false, ContentChecksum = true };

    private readonly Outlet _outlet;
    private readonly ILZ4FrameWriter _frame;

    /// <param name="target">Stays open.</param>
    public Lz4FrameWriter(Stream target)
    {
        _outlet = new Outlet { Target = target };
        _frame = LZ4Frame.Encode(_outlet, Settings, leaveOpen: true);

        // Empty content needs a frame too.
        _frame.OpenFrame();
    }

    public override bool CanWrite => true;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_outlet.Target is null, this);
        _frame.WriteManyBytes(buffer);
    }

    /// <summary>Writes the last block and the end of the frame. Nothing can be written afterwards.</summary>
    public void Finish()
    {
        _frame.CloseFrame();
        _outlet.Target = null;
    }

    protected override void Dispose(bool disposing)
    {
        _outlet.Target = null;
        if (disposing)
            _frame.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>The library ends an open frame when it is disposed. Those bytes must not reach the target.</summary>
    private sealed class Outlet : ForwardStream
    {
        public Stream? Target { get; set; }

        public override bool CanWrite => true;

        public override void Write(ReadOnlySpan<byte> buffer) => Target?.Write(buffer);
    }
}
