using System.Buffers;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote.Transport;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers;
using Cluster.Shards.Threads;
using Google.Protobuf;

namespace Cluster.Actors.Remoting;

/// <summary>One connection after its greetings. Remoting hears of its end once, behind its last frame.</summary>
internal sealed class SocketAssociation : AssociationHandle
{
    /// <summary>How long the last frames may take to leave.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<Exception?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Stream _stream;
    private readonly FrameWriter _writer;
    private readonly MembershipGuard _membership;
    private readonly FrameTickets? _tickets;

    public SocketAssociation(Address local, Address remote, Stream stream, MembershipGuard membership, FrameTickets? tickets)
        : base(local, remote)
    {
        (_stream, _membership, _tickets) = (stream, membership, tickets);
        _writer = new FrameWriter(stream, End);
    }

    /// <summary>Always true: remoting would keep a refused frame, and all later ones, without a bound.</summary>
    public override bool Write(ByteString payload)
    {
        var splice = new PayloadSplice(payload.Span);
        if (_tickets is null || !FrameTickets.IsTicket(splice.Frame))
        {
            Send(payload.Span);
        }
        else if (_tickets.Redeem(splice.Frame) is { } frame)
        {
            byte[] buffer = ArrayPool<byte>.Shared.Rent(splice.BytesMaxWith(frame.Length));
            Send(splice.Write(frame, buffer));
            ArrayPool<byte>.Shared.Return(buffer);
        }

        return true;
    }

    [Obsolete("Remoting calls it; use the overload that states a reason.")]
    public override void Disassociate() => Close();

    /// <summary>Serves the connection and closes it. Returns what ended it, or null for an orderly end.</summary>
    /// <param name="patience">Remoting may have given up before the connection was established. Then it never takes it.</param>
    public async Task<Exception?> RunAsync(BufferBudget budget, MessageDispatcher dispatcher, TimeSpan patience, CancellationToken stopping)
    {
        using var stream = _stream;
        using var stop = stopping.Register(Close);
        _ = ReadAsync(budget, dispatcher);
        using (var taken = new Deadline(patience, stopping))
            await AsyncSignal.AfterAsync(ReadHandlerSource.Task, taken.Token).ConfigureAwait(false);
        if (!ReadHandlerSource.Task.IsCompleted) Close();
        await AsyncSignal.AfterAsync(_ended.Task).ConfigureAwait(false);
        return await _ended.Task.ConfigureAwait(false);
    }

    private async Task ReadAsync(BufferBudget budget, MessageDispatcher dispatcher)
    {
        await AsyncSignal.AfterAsync(ReadHandlerSource.Task).ConfigureAwait(false);
        var listener = await ReadHandlerSource.Task.ConfigureAwait(false);
        new FrameReader(_stream, budget, _membership, _tickets, listener, dispatcher, cause =>
        {
            End(cause);
            listener.Notify(new Disassociated(DisassociateInfo.Unknown));
        }).Start();
    }

    private void Send(ReadOnlySpan<byte> frame)
    {
        if (!_writer.TryWrite(frame)) End(new InvalidDataException("it does not read what is sent to it"));
    }

    private void Close()
    {
        _writer.Complete();
        if (!_ended.Task.IsCompleted) _ = LingerAsync();
    }

    private async Task LingerAsync()
    {
        using var linger = new Deadline(Linger);
        await AsyncSignal.AfterAsync(_ended.Task, linger.Token).ConfigureAwait(false);
        End(null);
    }

    private void End(Exception? cause) => _ended.TrySetResult(cause);
}
