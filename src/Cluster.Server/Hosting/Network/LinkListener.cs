using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Requests;
using Microsoft.AspNetCore.Connections;

namespace Cluster.Server.Hosting.Network;

/// <summary>
/// Hands the requests that other nodes send over their links to Kestrel, so that they share routes and limits with those of clients.
/// It has no socket, and is its own address.
/// </summary>
internal sealed class LinkListener : EndPoint, IConnectionListener
{
    private const int Backlog = 512;

    private readonly Channel<RequestStream> _opened = Channel.CreateBounded<RequestStream>(Backlog);

    public LinkListener(LinkDirectory links) => links.Accept = _opened.Writer.TryWrite;

    public EndPoint EndPoint => this;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _opened.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false) && _opened.Reader.TryRead(out var stream)
            ? new Connection(stream)
            : null;

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _opened.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    public override string ToString() => "links";

    private sealed class Connection : DefaultConnectionContext, IDuplexPipe
    {
        private readonly RequestStream _stream;

        public Connection(RequestStream stream)
        {
            (_stream, Input, Output) = (stream, PipeReader.Create(stream), new Replies(PipeWriter.Create(stream)));
            (Transport, ConnectionClosed) = (this, stream.Ended);
            Features.Set(stream);
        }

        public PipeReader Input { get; }

        public PipeWriter Output { get; }

        public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();

        /// <summary>Completing a pipe closes the stream. With an error, it drops what an aborted reply has left unwritten.</summary>
        public override async ValueTask DisposeAsync()
        {
            await Output.CompleteAsync(new ConnectionAbortedException()).ConfigureAwait(false);
            await base.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>As a socket's pipe does, it reports that nobody reads any more. Kestrel would log an exception as its own error.</summary>
    private sealed class Replies(PipeWriter pipe) : PipeWriter
    {
        public override bool CanGetUnflushedBytes => pipe.CanGetUnflushedBytes;

        public override long UnflushedBytes => pipe.UnflushedBytes;

        public override Memory<byte> GetMemory(int sizeHint = 0) => pipe.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => pipe.GetSpan(sizeHint);

        public override void Advance(int bytes) => pipe.Advance(bytes);

        public override void CancelPendingFlush() => pipe.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => pipe.Complete(exception);

        public override ValueTask CompleteAsync(Exception? exception = null) => pipe.CompleteAsync(exception);

        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                return await pipe.FlushAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (IOException)
            {
                return new FlushResult(isCanceled: false, isCompleted: true);
            }
        }
    }
}
