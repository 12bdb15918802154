using System.IO.Pipelines;
using Cluster.Actors.Dispatch;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Redis.Sentinels;

namespace Cluster.Server.Redis;

/// <summary>
/// One client connection. The reader splits the input into rounds of commands and submits their batches to the shards. The writer sends the
/// replies of completed rounds in order. A small ring of rounds between them provides backpressure: a client that does not read blocks only
/// its own writer and reader.
/// Invariants:
/// I1 The reader fills ring[tail] only while fewer rounds than the limit are outstanding. The writer empties ring[head].
/// I2 The connection ends only after every submitted batch has completed.
/// I3 Once a chain has ended, no round is submitted until the ring is empty. Only the writer submits then: deferred commands, in order.
/// </summary>
internal sealed partial class RespConnection(RespServices services, ClientSession session, IDuplexPipe transport, WorkLoop? loop = null)
{
    /// <summary>Rounds that may wait for their replies: enough to keep a pipelining client and the log's group commit busy.</summary>
    private const int RoundsMax = 8;

    private const int RoundCommandsMax = 1024;
    private const int RoundBytesMax = 1024 * 1024;

    /// <summary>The target reply size of a round, estimated from recent replies. A good estimate avoids deferrals at the shards.</summary>
    private const long RoundReplyBytesAim = 4 * 1024 * 1024;

    /// <summary>No round begins while those in the ring hold this much.</summary>
    private static long RingBytesMax => MemoryBudget.Scale(64L << 20);

    /// <summary>
    /// Many clients send a whole pipeline before they read a reply. While one does not read, this much of its input is buffered.
    /// Otherwise each side would wait for the other.
    /// </summary>
    private long ReadAheadBytesMax => Math.Min(RespLimits.CommandBytesMax, services.Guard.Budget.Plan.CommandBytesMax);

    /// <summary>After a client has sent without waiting for its replies, this many rounds are not combined with others (C29).</summary>
    private const int RoundsAfterOverlap = 1024;

    private readonly RespParser _parser = new();
    private readonly ReceiveBuffer _received = new();
    private readonly CommandRouter _commands = new(services, session);
    private readonly ReplyRound?[] _ring = new ReplyRound?[RoundsMax];
    private readonly ConnectionLane _lane = new(services.Guard, loop);
    private readonly ReplySink _sink = new(transport.Output, services.Metrics);
    private readonly PipelineWindow _window = new(services.WriteTimeout);
    private readonly AsyncSignal _roomAvailable = new();
    private readonly Lock _submitting = new();

    /// <summary>That of the command that is arriving. It passes to the command's round.</summary>
    private LinkedListNode<InputTurns.Turn>? _turn;

    private long _tail;
    private long _head;
    private long _reusedAt;
    private long _combinesFrom;
    private long _replyBytesEach;
    private long _inputBytes;
    private int _chain = ReplyAllowance.NewChain();
    private int _readsAhead;
    private bool _waitsForAnswers;
    private bool _hasParsedCommand;

    /// <summary>A lengthy command has come. The reader stays off the loop for this input or transaction.</summary>
    private bool _avoidsLoop;

    private volatile bool _readerDone;
    private volatile bool _dropsInput;

    /// <summary>
    /// Runs to the end of the input. Commands of a client that has closed its side, or is gone, are still executed up to a blocking one.
    /// </summary>
    /// <param name="stopping">The node stops: what was submitted is still answered.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var drain = stopping.UnsafeRegister(static state => ((RespConnection)state!).BeginStopping(), this);
        services.Guard.Add(this);
        var lease = services.SpareSessions.Take();
        (session.Repeatable, session.Connection) = (lease.Session, this);
        var writing = WriteAsync();
        try
        {
            await ReadAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            _commands.EndWaits(WaitEnd.ClientGone);
            _received.Release();
            services.Guard.Turns.End(ref _turn);
            _lane.Charge(-_inputBytes);
            _readerDone = true;
            _lane.Completed.Set();
            await AsyncSignal.AfterAsync(writing).ConfigureAwait(false);
            await writing.ConfigureAwait(false); // I2
            EndPushes();
            services.Guard.Remove(this);
        }

        if (_failure is not null) throw new InvalidOperationException("a reply could not be written", _failure);
        if (!_hasLooseEnds && session.HasNeverTracked) services.SpareSessions.Return(lease);
    }

    private void Abandon()
    {
        _dropsInput = true;
        _commands.EndWaits(WaitEnd.ClientGone);
        _sink.Close();
        CancelRead();
        _roomAvailable.Set();
    }

    public void CancelRead()
    {
        transport.Input.CancelPendingRead();
        WakeReader();
    }

    private async Task ReadAsync(CancellationToken stopping)
    {
        var input = transport.Input;
        bool hasEnded = false;
        while (!session.Closing && !_dropsInput && EvictedBecause is null)
        {
            // A node that stops finishes a short pipeline, but not the backlog of a bulk loader.
            if (stopping.IsCancellationRequested && (_sink.IsClosed || _received.Length > PipelineWindow.BytesAtStart)) return;
            if (_avoidsLoop) await WorkLoop.LeaveAsync();
            bool lacksRoom;
            lock (_submitting)
            {
                if (_received.Length > 0 && _tail != Volatile.Read(ref _head)) _combinesFrom = _tail + RoundsAfterOverlap;
                lacksRoom = _received.Length > 0 && !HasRoom();
                if (!lacksRoom && _received.Length > 0 && TakeRound()) continue;
            }

            _received.ReleaseIfEmpty();
            ChargeInput();
            if (HeldBytes >= InputTurns.CommandBytesMin && services.Guard.IsOverrun)
            {
                // Readers can allocate faster than the thread pool gets to an eviction.
                services.Guard.EvictLargest();
                if (EvictedBecause is not null) return;
            }

            if (_isPaused && stopping.IsCancellationRequested) return;
            if (_isPaused || (lacksRoom && (hasEnded || !TryReadAhead())))
            {
                await _roomAvailable.WaitAsync().ConfigureAwait(false);
                continue;
            }

            if (hasEnded || session.Closing) return;
            _avoidsLoop &= _commands.Transaction is { IsOpen: true };
            _isInputDue = !lacksRoom && (_received.Length > 0 || !session.IsKnown);
            if (_waitsForTurn = !lacksRoom && !HasMemoryForCommand())
            {
                if (stopping.IsCancellationRequested) return;
                await _roomAvailable.WaitAsync().ConfigureAwait(false);
                _isInputDue = false;
                _reads++; // The wait was no stall of the client.
                continue;
            }

            var result = await input.ReadAsync(CancellationToken.None).ConfigureAwait(false);
            _isInputDue = false;
            _reads++;
            _readAt = Environment.TickCount64;
            var buffer = result.Buffer;
            await WorkLoop.SpendAsync(_received.Length + buffer.Length);
            services.Metrics.Received(buffer.Length);
            _received.Append(buffer, _parser.BytesNeeded);
            input.AdvanceTo(buffer.End);
            // On shutdown, commands already received still get replies.
            hasEnded = result.IsCompleted || stopping.IsCancellationRequested;
            if (result.IsCompleted && _commands.EndWaits(WaitEnd.ClientGone)) return;
        }
    }

    /// <summary>True if the reader may wait for input instead of room. The writer cancels that wait when there is room.</summary>
    private bool TryReadAhead()
    {
        if (!(IsOutputStalled || Blocked is not null) || !session.IsKnown || _received.Length >= ReadAheadBytesMax) return false;
        Interlocked.Exchange(ref _readsAhead, 1);
        return !HasRoom();
    }

    /// <summary>Whether the rest of an incomplete command may be read. A declared length alone takes no turn.</summary>
    private bool HasMemoryForCommand()
    {
        long bytes = _parser.BytesNeeded + (long)_parser.Arguments.Length * RespLimits.KeyOverheadBytes;
        if (bytes < InputTurns.CommandBytesMin || _received.Length <= RespLimits.UnknownCommandBytesMax) return true;
        long most = services.Guard.Budget.Plan.CommandBytesMax;
        if (bytes <= most) return services.Guard.Turns.TryTake(ref _turn, bytes, _roomAvailable);
        Evict($"the node's memory allows commands of up to {most >> 20} MiB (cluster.memory-limit)");
        return false;
    }

    private void ChargeInput()
    {
        long bytes = _received.Capacity + _parser.HeldBytes + (_commands.Transaction?.HeldBytes ?? 0);
        _lane.Charge(bytes - _inputBytes);
        _inputBytes = bytes;
    }

    private bool HasRoom()
    {
        long outstanding = _tail - Volatile.Read(ref _head);
        if (outstanding == 0) return !(_waitsForAnswers && _isUnconfirmed);
        if (outstanding >= RoundsMax || _waitsForAnswers || _lane.HasChainEnded) return false; // I1, I3
        if (!_window.HasRoom) return false;
        return Volatile.Read(ref _replyBytesEach) <= RoundReplyBytesAim / RoundsMax && _lane.HeldBytes - _inputBytes < RingBytesMax;
    }

    private int CommandsAtMost() =>
        (int)Math.Clamp(RoundReplyBytesAim / Math.Max(Volatile.Read(ref _replyBytesEach), 1), 1, RoundCommandsMax);

    /// <summary>Parses one round and submits it; false if not even one command was complete.</summary>
    private bool TakeRound()
    {
        if (_tail == Volatile.Read(ref _head))
        {
            if (_dropsInput) return false;
            if (_lane.HasChainEnded) _chain = ReplyAllowance.NewChain();
            _lane.HasChainEnded = false;
            if (!_isUnconfirmed) _commands.AllAnswered();
            ReuseLastRound();
        }

        ref var slot = ref _ring[_tail % RoundsMax];
        var round = slot ??= new ReplyRound(_lane);
        round.Begin(session.Protocol);
        _commands.Begin(round);
        var replies = session.Replies;
        if (replies == ReplyMode.SkipNext) session.Replies = ReplyMode.On;
        round.IsMuted = replies != ReplyMode.On;
        bool isPaused = false;
        int most = replies == ReplyMode.SkipNext || services.SlowLog.ThresholdMicros == 0 ? 1 : CommandsAtMost();
        long costMax = _window.Bytes;
        while (round.Commands < most && round.FilledBytes < RoundBytesMax && round.Cost < costMax && !round.Sealed && !session.Closing
            && TryParse())
        {
            var arguments = new CommandArguments(_received.Unread, _parser.Arguments);
            if (services.Pause.IsActive && arguments.Count > 0 && (isPaused = Pauses(arguments))) break;
            var spec = arguments.Count > 0 ? CommandTable.Find(arguments[0]) : null;
            if (spec is not null && services.Sentinel is not null) spec = SentinelCommands.FormOf(spec, arguments);
            if (!_avoidsLoop && (_avoidsLoop = spec?.IsLengthy(arguments) == true)) break;
            if (arguments.Count > 0 && _commands.MustWait(spec, arguments))
            {
                round.SealUntilAnswered();
                break;
            }

            if (arguments.Count > 0)
            {
                Volatile.Write(ref _roundsBegun, _tail + 1);
                _commands.Execute(spec, arguments);
            }

            _received.Consume(_parser.Consumed);
            _parser.Next();
            _hasParsedCommand = false;
        }

        _isPaused = isPaused;
        _commands.End();
        _waitsForAnswers = round.WaitsForAnswers;
        if (round.Commands == 0)
        {
            session.Replies = replies;
            return _hasParsedCommand && !isPaused;
        }

        if (round.Blocks) services.Guard.Turns.End(ref _turn);
        (round.Turn, _turn) = (_turn, null);
        round.CostInFlight = _window.Submit(round.Cost);
        round.SampleWrites(services);
        // Invalidations know a client that caches keys by its own session.
        bool isAlone = _tail == Volatile.Read(ref _head) && _tail >= _combinesFrom && _received.Length == 0 && session.HasNeverTracked;
        bool isNext = AreRoundsAnswered();
        Volatile.Write(ref _tail, _tail + 1);
        _waitsForAnswers |= round.Submit(_commands.Backend?.Router, services.Metrics, _chain, isAlone, isNext);
        return true;
    }

    /// <summary>A batch that ends a chain says so before its round is complete.</summary>
    private bool AreRoundsAnswered()
    {
        for (long at = Volatile.Read(ref _head); at < _tail; at++)
            if (!_ring[at % RoundsMax]!.IsComplete) return false;
        return !_lane.HasChainEnded;
    }

    /// <summary>For an empty ring. A client that waits for each reply thus has one round, which stays in the processor's cache.</summary>
    private void ReuseLastRound()
    {
        ref var next = ref _ring[_tail % RoundsMax];
        ref var last = ref _ring[(_tail + RoundsMax - 1) % RoundsMax];
        if (_reusedAt != _tail) (next, last, _reusedAt) = (last, next, _tail);
    }

    /// <summary>Returns false if the next command is incomplete or invalid. An invalid one closes the connection.</summary>
    private bool TryParse()
    {
        if (_hasParsedCommand) return true;
        var status = _parser.Parse(_received.Unread);
        if (status == ParseStatus.Command) return _hasParsedCommand = true;
        bool isTooLong = status == ParseStatus.Incomplete && !session.IsKnown && _parser.BytesNeeded > RespLimits.UnknownCommandBytesMax;
        if (status == ParseStatus.Incomplete && !isTooLong) return false;
        services.Metrics.ProtocolError();
        _commands.Fail("ERR " + (isTooLong ? "Protocol error: unauthenticated bulk length" : _parser.Error));
        session.Closing = true;
        return false;
    }
}
