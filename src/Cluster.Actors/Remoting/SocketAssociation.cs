using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote.Transport;
using Cluster.Actors.Dispatch;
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

    public SocketAssociation(Address local, Address remote, Stream stream, MembershipGuard membership) : base(local, remote)
    {
        (_stream, _membership) = (stream, membership);
        _writer = new FrameWriter(stream, End);
    }

    /// <summary>Always true: remoting would keep a refused frame, and all later ones, without a bound.</summary>
    public override bool Write(ByteString payload)
    {
        if (!_writer.TryWrite(payload.Span)) End(new InvalidDataException("it does not read what is sent to it"));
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
        new FrameReader(_stream, budget, _membership, listener, dispatcher, cause =>
        {
            End(cause);
            listener.Notify(new Disassociated(DisassociateInfo.Unknown));
        }).Start();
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
